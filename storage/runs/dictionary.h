/* dictionary: compresses single values with zstd, by a dictionary that is trained for their bucket.
 *
 * Each value is compressed alone, so a get expands one record and a compaction expands none. A
 * bucket's first values stay plain and become the samples. It is trained again when its values
 * have changed, and left alone for a while if they do not shrink.
 *
 *   sampling --> compressing --+--> the ratio has worsened --> sampling, with the old dictionary
 *      ^                       '--> values do not shrink --> pausing --.
 *      '---------------------------------------------------------------'
 */
#ifndef QUOIT_STORAGE_RUNS_DICTIONARY_H
#define QUOIT_STORAGE_RUNS_DICTIONARY_H

#include <pthread.h>

#include "storage/runs/block.h"

/* A dictionary of 64 KiB compresses hardly better. */
#define DICTIONARY_BYTES_MAX (16u << 10)
/* Samples for one dictionary. Training on them takes some tens of milliseconds. */
#define DICTIONARY_SAMPLE_BYTES (256u << 10)
/* The time that a bucket has to collect its first samples. Every compaction offers its plain values
 * again, so a small bucket would otherwise fill its samples with copies, and get a dictionary that
 * takes more memory than it saves on disk. */
#define DICTIONARY_SAMPLING_MS 60000u

/* Immutable, and shared by the runs that use it. */
struct dictionary {
    atomic_uint refs;
    uint32_t bucket;
    uint64_t id;                  /* later ones have higher ids */
    bool is_seen;                 /* scratch of run_set_seal */
    struct ZSTD_DDict_s *expands; /* NULL: the stored dictionary was lost */
    size_t len;
    uint8_t bytes[];
};

/* Without bytes it stands for a lost one. NULL: out of memory. */
struct dictionary *dictionary_new(uint64_t id, uint32_t bucket, struct slice bytes);
struct dictionary *dictionary_ref(struct dictionary *d);
void dictionary_unref(struct dictionary *d); /* accepts NULL */

/* References to dictionaries, each once. */
struct dictionary_list {
    struct dictionary **list;
    size_t n, cap;
};

/* Adds a reference unless the list has one. Returns its index, or -ERR_NO_MEMORY. */
int dictionary_list_add(struct dictionary_list *l, struct dictionary *d);
void dictionary_list_deinit(struct dictionary_list *l);

/* Chooses each bucket's dictionary. Any thread. */
struct trainer {
    pthread_mutex_t lock;
    size_t sample_bytes; /* for one dictionary */
    uint64_t next_id;
    _Atomic uint64_t retired_below; /* values of dictionaries below this id are compressed anew */
    struct training *buckets;
    size_t n, cap, n_sampled_bytes;
};

void dictionary_trainer_init(struct trainer *t, size_t sample_bytes);
void dictionary_trainer_deinit(struct trainer *t);
/* At a start, for each stored dictionary in the order of ids. */
void dictionary_trainer_adopt(struct trainer *t, struct dictionary *d);
/* Stops using a dictionary that no run needs any more, as after a drop. */
void dictionary_trainer_forget(struct trainer *t, const struct dictionary *d);
/* Discards the samples that are overdue. Call it regularly. */
void dictionary_trainer_tick(struct trainer *t, uint64_t now_ms);
/* Retires all dictionaries, and discards all samples: they hold pieces of deleted values. */
void dictionary_trainer_reset(struct trainer *t);

/* One thread's zstd contexts. Zeroed: ready. */
struct codec {
    struct ZSTD_CCtx_s *compressor;
    struct ZSTD_DCtx_s *expander;
    struct prepared *prepared; /* the dictionaries that it has compressed with since it rested */
    size_t n_prepared, cap;
};

/* Frees the prepared dictionaries. Each takes up to 150 KiB, and 30 microseconds to make again. */
void dictionary_codec_rest(struct codec *c);
void dictionary_codec_deinit(struct codec *c);

/* Room for a value in either form, and for what zstd puts before it. */
struct codec_buffer {
    uint8_t bytes[BLOCK_VALUE_BYTES_MAX + 8];
};

/* Compresses a record's plain value into *out if it shrinks, and sets the entry's codec and its
 * dictionary, which the caller must release. It may train. */
void dictionary_compress(struct codec *c, struct trainer *t, struct block_entry *entry,
                         struct codec_buffer *out);
/* Writes the plain value to out[BLOCK_VALUE_BYTES_MAX], and returns its length; -ERR_CORRUPT,
 * -ERR_NO_MEMORY. Only the record's checksum shows that it is right. */
int dictionary_expand(struct codec *c, const struct dictionary *d, struct slice stored,
                      uint8_t *out);

#endif
