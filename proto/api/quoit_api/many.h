/* Part of quoit.h: many keys in one call. */
#ifndef QUOIT_H
#error "include <quoit.h> instead"
#endif

/* ---- many keys at once ---------------------------------------------------------------------- */

struct quoit_many {
    size_t size; /* sizeof(struct quoit_many), set by the program */
    /* One result per record, in the same order. Valid until the next call with many keys has
     * returned, so that call's records may point into them. */
    const struct quoit_result *results;
    size_t n_results;                    /* 0 if the call as a whole was refused */
    const char *text;                    /* why the call as a whole was refused; else "" */
    const uint64_t *expires_ms, *ttl_ms; /* for each result, as in struct quoit_expiry */
    const uint8_t *existed;              /* for each result of a delete: enum quoit_existed */
    const uint8_t *types; /* for each result of a get: enum quoit_type; since 0.3.0 */
};

/* Get, put or delete up to QUOIT_MANY_MAX keys, and wait for all. A record gives key and sort key,
 * and for a put the value; its version is ignored. The keys go to their owners in parallel. Each
 * has its own result and its own timeout, and succeeds or fails alone: this is no transaction and
 * no snapshot. Of puts with the same key only the last is sent, and all get its result.
 *
 * Return the number of keys that failed; a key that is not found has not failed. A negative code
 * refuses the call as a whole, and nothing was sent: -QUOIT_ERR_NO_MEMORY or -QUOIT_ERR_BAD_REQUEST
 * (also if the size is not set; *ret is untouched then). `ret` may be NULL.
 *
 * When no node can be reached, or no key has succeeded for a whole timeout, the remaining keys are
 * not sent: they fail with -QUOIT_ERR_UNREACHABLE or -QUOIT_ERR_DEADLINE. The results of a get hold
 * up to max_bytes of values, and always the first record's. When a value does not fit, its key and
 * those not yet sent fail with -QUOIT_ERR_FULL: ask for them again. Keys also fail with that code
 * while the program's own asynchronous requests fill the handle: poll first. */
QUOIT_API int quoit_get_many(struct quoit *q, const struct quoit_record *records, size_t n_records,
                             const struct quoit_options *options, struct quoit_many *ret);
QUOIT_API int quoit_put_many(struct quoit *q, const struct quoit_record *records, size_t n_records,
                             const struct quoit_options *options, struct quoit_many *ret);
QUOIT_API int quoit_del_many(struct quoit *q, const struct quoit_record *records, size_t n_records,
                             const struct quoit_options *options, struct quoit_many *ret);
/* Like quoit_put_many, with one life for all records. */
QUOIT_API int quoit_put_many_timed(struct quoit *q, const struct quoit_record *records,
                                   size_t n_records, const struct quoit_life *life,
                                   const struct quoit_options *options, struct quoit_many *ret);
