/* SPDX-License-Identifier: MIT */
#include "orchestrator/compare/paired.h"

#include <math.h>

/* --- Student's t ------------------------------------------------------------------------------ */

/* 1 + a/b c^2 + (a/b)(a+2)/(b+2) c^4 ..., the last power of c below `end`. */
static double series_of(double cosine, size_t numerator, size_t end)
{
    double term = 1, sum = 1;

    for (size_t power = 2; power < end; power += 2, numerator += 2) {
        term *= cosine * cosine * (double) numerator / (double) (numerator + 1);
        sum += term;
    }
    return sum;
}

double student_within(double t, size_t degrees)
{
    double angle = atan(t / sqrt((double) degrees));
    double sine = sin(angle), cosine = cos(angle);

    if (degrees % 2 == 0)
        return sine * series_of(cosine, 1, degrees);
    if (degrees == 1)
        return angle * M_2_PI;
    return M_2_PI * (angle + sine * cosine * series_of(cosine, 2, degrees - 1));
}

double student_bound(double part, size_t degrees)
{
    double low = 0, high = 1;

    while (student_within(high, degrees) < part)
        high *= 2;
    for (int i = 0; i < 100; i++) {
        double middle = (low + high) / 2;
        if (student_within(middle, degrees) < part)
            low = middle;
        else
            high = middle;
    }
    return high;
}

/* --- one measure ------------------------------------------------------------------------------ */

/* The least favourable of all equal servers: those that differ by just the margin. */
static double chance_of(double mean, double error, size_t degrees, double margin)
{
    double distance = fabs(mean);

    if (distance <= margin)
        return 1;
    return (1 - student_within((distance - margin) / error, degrees)) / 2 +
           (1 - student_within((distance + margin) / error, degrees)) / 2;
}

static double itself(double value)
{
    return value;
}

/* On a scale, with the variance that rounding to steps adds: equal counts prove no equal means. */
static struct paired estimate(const double *first, const double *second, size_t count,
                              double (*scale)(double), double step)
{
    double sums[2] = {0}, squares = 0, pairs = (double) count;

    for (size_t i = 0; i < count; i++) {
        sums[0] += scale(first[i]);
        sums[1] += scale(second[i]);
    }
    double mean = (sums[1] - sums[0]) / pairs;
    for (size_t i = 0; i < count; i++)
        squares += pow(scale(second[i]) - scale(first[i]) - mean, 2);
    double error = sqrt((squares / (pairs - 1) + step * step / 12) / pairs);
    double reach = error * student_bound(PAIRED_CONFIDENCE, count - 1);
    double margin = step > 0 ? PAIRED_MARGIN * sums[0] / pairs : log1p(PAIRED_MARGIN);
    return (struct paired){.count = count,
                           .first = sums[0] / pairs,
                           .second = sums[1] / pairs,
                           .low = mean - reach,
                           .high = mean + reach,
                           .chance = chance_of(mean, error, count - 1, margin)};
}

struct paired paired_ratio(const double *first, const double *second, size_t count)
{
    if (count < PAIRED_LEAST)
        return (struct paired){.count = count};
    const struct paired logs = estimate(first, second, count, log, 0);
    return (struct paired){.count = count,
                           .first = exp(logs.first),
                           .second = exp(logs.second),
                           .ratio = exp(logs.second - logs.first),
                           .low = exp(logs.low),
                           .high = exp(logs.high),
                           .chance = logs.chance};
}

struct paired paired_difference(const double *first, const double *second, size_t count,
                                double step)
{
    if (count < PAIRED_LEAST)
        return (struct paired){.count = count};
    return estimate(first, second, count, itself, step);
}

/* --- all of them ------------------------------------------------------------------------------ */

static struct paired *least_likely(struct paired *ratios, size_t count)
{
    struct paired *found = NULL;

    for (size_t i = 0; i < count; i++)
        if (ratios[i].count >= PAIRED_LEAST && !ratios[i].differs &&
            (found == NULL || ratios[i].chance < found->chance))
            found = &ratios[i];
    return found;
}

/* The clearest one is held to the level divided by all, the next by one less, until one fails. */
void paired_judge(struct paired *ratios, size_t count)
{
    size_t left = 0;

    for (size_t i = 0; i < count; i++)
        left += ratios[i].count >= PAIRED_LEAST;
    for (struct paired *next; (next = least_likely(ratios, count)) != NULL; left--) {
        if (next->chance > PAIRED_LEVEL / (double) left)
            return;
        next->differs = true;
    }
}
