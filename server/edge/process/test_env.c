/* test_env: see test_env.h. The environment of quoitd never changes, so each call reads it. */
#include "server/edge/process/test_env.h"

#include "proto/base/err.h"
#include "server/base/prng.h"

#include <stdlib.h>
#include <sys/random.h>

#define SEED "QUOIT_TEST_SEED"
#define PARTITIONS "QUOIT_TEST_PARTITIONS"
#define RUNS "QUOIT_TEST_RUNS"

/* Whether the variable is set to a number in min .. max. */
static bool read_number(const char *name, uint32_t min, uint32_t max, uint32_t *ret)
{
    const char *text = getenv(name);

    return text && config_number_parse(text, min, max, ret) == 0;
}

uint32_t test_env_partitions(void)
{
    uint32_t n;

    if (!read_number(PARTITIONS, LIMIT_PARTITIONS_MIN, LIMIT_PARTITIONS_DEFAULT, &n))
        return 0;
    return (n & (n - 1)) == 0 ? n : 0;
}

bool test_env_has_small_runs(void)
{
    uint32_t n;

    return read_number(RUNS, 1, 1, &n);
}

int test_env_check(char why[CONFIG_WHY_BYTES])
{
    uint32_t seed;

    if (getenv(SEED) && !read_number(SEED, 0, UINT32_MAX, &seed))
        return config_refuse(why, SEED " must be a number from 0 to %u; it is only for tests",
                             UINT32_MAX);
    if (getenv(PARTITIONS) && test_env_partitions() == 0)
        return config_refuse(
            why, PARTITIONS " must be a power of two from %u to %u; it is only for tests",
            LIMIT_PARTITIONS_MIN, LIMIT_PARTITIONS_DEFAULT);
    return 0;
}

void test_env_warn(struct logger *log)
{
    uint32_t seed, n_partitions = test_env_partitions();

    if (read_number(SEED, 0, UINT32_MAX, &seed))
        log_warn(log,
                 SEED " is set, which is only for tests: a new node's id and a new cluster's hash "
                      "function are not random",
                 "seed=%u", seed);
    if (n_partitions)
        log_warn(log,
                 PARTITIONS " is set, which is only for tests: a new cluster gets this number of "
                            "partitions",
                 "partitions=%u", n_partitions);
    if (test_env_has_small_runs())
        log_warn(log, RUNS " is set, which is only for tests: sorted runs are on, and tiny",
                 "range_bytes=%u", TEST_ENV_RANGE_BYTES);
}

int test_env_random(enum test_env_use use, size_t len, void *ret)
{
    uint8_t *bytes = ret;
    struct prng prng;
    uint32_t seed;

    if (!read_number(SEED, 0, UINT32_MAX, &seed))
        return getrandom(ret, len, 0) == (ssize_t)len ? 0 : -ERR_IO;
    prng_init(&prng, (uint64_t)use << 32 | seed);
    for (size_t i = 0; i < len; i++)
        bytes[i] = (uint8_t)prng_next(&prng);
    return 0;
}
