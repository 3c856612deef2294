/* test_env: environment variables with which tests make a cluster repeatable and small.
 *
 *   QUOIT_TEST_SEED        a new node's id and a new cluster's hash function are derived from it
 *   QUOIT_TEST_PARTITIONS  the number of shared partitions of a new cluster
 *   QUOIT_TEST_RUNS        if 1, sorted runs are on, and so small that compactions never stop
 *
 * They are not part of the public interface. Two empty directories that start with the same seed
 * get the same node id, and a wiped node that keeps its id is taken for the one that had the data:
 * a test must give every start a seed of its own. The cluster's id, and all keys and secrets of TLS
 * and users, stay random. */
#ifndef QUOIT_EDGE_TEST_ENV_H
#define QUOIT_EDGE_TEST_ENV_H

#include "server/edge/process/config.h"
#include "server/edge/process/log.h"

#define TEST_ENV_TABLES_BYTES (256u << 10)
#define TEST_ENV_RANGE_BYTES (64u << 10)

/* What random bytes are for. Each use gets other bytes from the same seed. */
enum test_env_use {
    TEST_ENV_NODE_ID,
    TEST_ENV_HASH
};

/* 0, or -ERR_CONFIG with a sentence if a variable has a bad value. */
int test_env_check(char why[CONFIG_WHY_BYTES]);
/* Logs a warning for each variable that is set. */
void test_env_warn(struct logger *log);
/* 0 if the variable is not set. */
uint32_t test_env_partitions(void);
bool test_env_has_small_runs(void);
/* Fills *ret from the seed, or from the kernel if there is none. 0, or -ERR_IO with errno. */
int test_env_random(enum test_env_use use, size_t len, void *ret);

#endif
