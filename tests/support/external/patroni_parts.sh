# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2034
# What the Patroni clusters share. Their members are 10.92.0.1 to 10.92.0.3.
venv=/var/cache/ordeal/patroni
home=/var/lib/postgresql

etcd_options() { # NUMBER
    echo "--name e$1" \
        "--listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://10.92.0.$1:2379" \
        "--listen-peer-urls http://0.0.0.0:2380 --initial-advertise-peer-urls http://10.92.0.$1:2380" \
        "--initial-cluster e1=http://10.92.0.1:2380,e2=http://10.92.0.2:2380,e3=http://10.92.0.3:2380"
}

haproxy_cfg() { # PORT POSTGRESQL_PORT API_PORT CHECK_OPTIONS
    cat <<CFG
global
    maxconn 500
defaults
    mode tcp
    retries 2
    timeout client 30m
    timeout connect 4s
    timeout server 30m
    timeout check 5s
listen orders
    bind *:$1
    option httpchk
    http-check expect status 200
    default-server $4 on-marked-down shutdown-sessions
    server one 10.92.0.1:$2 check port $3
    server two 10.92.0.2:$2 check port $3
    server three 10.92.0.3:$2 check port $3
CFG
}
