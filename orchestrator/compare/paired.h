/* SPDX-License-Identifier: MIT */
/*
 * Two series of measurements taken in turn, compared: how many times the first is the second, how
 * well that is known, and whether chance explains it.
 *
 *     ratios[i] = paired_ratio(first, second, count);     for each measure
 *     paired_judge(ratios, measures);                     for all of them together
 *
 * A pair is one round. The logarithm of its quotient is one observation, so that what both of a
 * round share (a busy host, a full cache) is not in it, and that twice as much and half as much
 * count alike. The mean of the logarithms is the geometric mean of the quotients; its interval is
 * Student's (Biometrika 6, 1908), whose distribution is a finite sum for a whole number of degrees
 * of freedom (Abramowitz and Stegun, Handbook of Mathematical Functions, 26.7.3 and 26.7.4).
 *
 * A measure that can be zero has no quotient, so the difference within a round is the observation.
 *
 * A difference has to be more than PAIRED_MARGIN: two servers that are built alike differ by as
 * much. `chance` is the largest probability with which servers within the margin look as different
 * as these. Many measures give chance many tries, so they are judged together, by Holm's method
 * (Scandinavian Journal of Statistics 6, 1979): of a hundred comparisons of equal servers at most
 * one tells of any difference at all, however the measures depend on each other.
 */
#ifndef ORDEAL_ORCHESTRATOR_PAIRED_H
#define ORDEAL_ORCHESTRATOR_PAIRED_H

#include <stddef.h>

constexpr double PAIRED_MARGIN = 0.02;     /* part of the first */
constexpr double PAIRED_LEVEL = 0.01;      /* false alarms, a comparison */
constexpr double PAIRED_CONFIDENCE = 0.95; /* of the interval of one ratio by itself */

enum { PAIRED_LEAST = 3 }; /* pairs; with fewer nothing is known */

struct paired {
    size_t count;         /* pairs */
    double first, second; /* geometric means; of paired_difference(), arithmetic ones */
    double ratio;         /* second / first; of paired_difference(), 0 */
    double low, high;     /* the interval of the ratio, or of second - first */
    double chance;        /* 0 to 1 */
    bool differs;         /* paired_judge() */
};

/* All values above 0. With fewer than PAIRED_LEAST pairs `count` alone is filled in. */
struct paired paired_ratio(const double *first, const double *second, size_t count);
/* The same for values that can be zero, and that are known only in multiples of `step`. */
struct paired paired_difference(const double *first, const double *second, size_t count,
                                double step);
/* Those with too few pairs are left out. */
void paired_judge(struct paired *ratios, size_t count);

/* Probability that Student's t lies between -t and t; degrees of freedom from 1. */
double student_within(double t, size_t degrees);
/* The t within which that part of the distribution lies, 0 < part < 1. */
double student_bound(double part, size_t degrees);

#endif
