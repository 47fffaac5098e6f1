# SPDX-License-Identifier: MIT
# Deletes one PostgreSQL pod under load, and measures the outage and the lost commits.
# Edit the lines marked "edit", and apply this in the namespace of the pod. It starts at once.
# See docs/managed-services.md.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: ordeal
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: ordeal
rules:
  - apiGroups: [""]
    resources: [pods]
    resourceNames: [pg-0] # edit: the same as POD below
    verbs: [delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: ordeal
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: ordeal }
subjects:
  - { kind: ServiceAccount, name: ordeal }
---
apiVersion: batch/v1
kind: Job
metadata:
  name: ordeal
spec:
  backoffLimit: 0 # a retry would delete the pod again
  template:
    spec:
      restartPolicy: Never
      serviceAccountName: ordeal
      terminationGracePeriodSeconds: 120 # time to drop the run's schema
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: ordeal
          image: registry.example/ordeal:1 # edit
          args:
            - run
            - failover
            - --yes
            - --url
            - postgres://app@pg/app # edit: role, Service and database, without the password
            # edit: a stable name of each pod, which the check for a second writer needs
            - --member=pg-0.pg-pods:5432
            - --member=pg-1.pg-pods:5432
            - --member=pg-2.pg-pods:5432
            - --action
            # The token goes through a pipe, so that it is in no argument list.
            - >-
              failover=cd /var/run/secrets/kubernetes.io/serviceaccount &&
              sed 's/^/Authorization: Bearer /' token |
              curl -fsS -m 30 -o /dev/null --cacert ca.crt -H @- -X DELETE
              "https://kubernetes.default.svc/api/v1/namespaces/$NAMESPACE/pods/$POD?gracePeriodSeconds=1"
          env:
            - { name: POD, value: pg-0 } # edit
            - name: NAMESPACE
              valueFrom:
                fieldRef: { fieldPath: metadata.namespace }
            - name: PGPASSWORD
              valueFrom:
                secretKeyRef: { name: ordeal, key: password }
            - { name: XDG_STATE_HOME, value: /tmp/state }
          resources: # no CPU limit: throttling would distort the measurement
            requests: { cpu: 500m, memory: 256Mi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: results, mountPath: /results }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - { name: results, emptyDir: {} } # a persistentVolumeClaim keeps the report
        - { name: tmp, emptyDir: {} }
