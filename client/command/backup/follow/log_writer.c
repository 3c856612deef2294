/* log_writer: see log_writer.h. */
#include "client/command/backup/follow/log_writer.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "client/command/shared/schema/json_members.h"
#include "proto/os/clocks.h"
#include "proto/os/file.h"

#define SEGMENT_BYTES (8u << 20) /* a segment of this size gets no further block */
#define UPLOAD_EVERY_MS 5000u    /* object stores charge for each request */
#define RETRY_MS 1000u

struct queued {
    struct queued *next;
    struct text name;
    struct buf bytes; /* those behind n_stored */
    size_t n_stored;
    bool is_sealed; /* it grows no more, as when a second upload must send the same bytes */
    uint64_t point_ms, caught_up_ms, whole_ms;
};

static struct queued *enqueue(struct log_writer *w, struct text name)
{
    struct queued *s = calloc(1, sizeof(*s));

    if (!s)
        return NULL;
    s->name = name;
    *(w->last ? &w->last->next : &w->first) = s;
    w->last = s;
    return s;
}

bool log_writer_add(struct log_writer *w, const struct segment_folder *folder, bool begins_folder,
                    const struct block *block)
{
    struct queued *s = w->last;
    size_t n_before;

    if (!s || begins_folder || s->is_sealed || s->n_stored + s->bytes.len >= SEGMENT_BYTES) {
        w->n_segments = begins_folder ? 1 : w->n_segments + 1;
        s = enqueue(w, text_format("%s/%06" PRIu32, segment_folder_path(folder).s, w->n_segments));
        if (!s)
            return false;
    }
    n_before = s->bytes.len;
    if (!segment_append(&s->bytes, block))
        return false;
    w->n_waiting += s->bytes.len - n_before;
    if (json_object_get(block->header, "lacks"))
        return true;
    s->whole_ms = member_number(block->header, "whole_ms");
    s->point_ms = member_number(block->header, "point_ms");
    s->caught_up_ms = member_number(block->header, "caught_up_ms");
    return true;
}

void log_writer_seal(struct log_writer *w)
{
    if (w->last)
        w->last->is_sealed = true;
}

bool log_writer_end(struct log_writer *w, struct segment_folder last, uint64_t point_ms)
{
    struct queued *s;

    last.first_ms = point_ms;
    s = enqueue(w, segment_end_path(&last));
    if (!s || buf_append_slice(&s->bytes, slice_str("\n")) < 0) /* some remotes need a byte */
        return false;
    s->is_sealed = true;
    w->n_waiting += s->bytes.len;
    return true;
}

static void dequeue(struct log_writer *w)
{
    struct queued *s = w->first;

    w->first = s->next;
    if (!w->first)
        w->last = NULL;
    buf_deinit(&s->bytes);
    free(s);
}

static int put(void *writer, struct text *ret_why)
{
    const struct log_writer *w = writer;
    CLEANUP(place_close) struct place place = {0};

    if (place_open(&place, w->place.path) &&
        place_put(&place, w->first->name.s, buf_slice(&w->first->bytes)))
        return CLI_OK;
    *ret_why = place.why;
    return CLI_ERROR;
}

/* Opens the file each time, so that a folder that was deleted or unmounted is noticed. A retry
 * overwrites what a failed write or sync has left. */
static int append(const struct log_writer *w, struct text *ret_why)
{
    const struct queued *s = w->first;
    struct text path = place_path(&w->place, s->name.s);
    int fd = open(path.s, O_WRONLY | O_NOFOLLOW | O_CLOEXEC);
    bool is_written = fd >= 0 && lseek(fd, (off_t)s->n_stored, SEEK_SET) >= 0 &&
                      file_write_all(fd, buf_slice(&s->bytes)) == 0;

    if (fd >= 0 && file_close_after(fd, is_written ? fdatasync(fd) : -1) == 0)
        return CLI_OK;
    *ret_why = text_format("cannot write to %s: %s", path.s, strerror(errno));
    return CLI_ERROR;
}

static int attempt(struct log_writer *w, bool hurries, struct text *ret_why)
{
    if (w->upload.pid)
        return background_poll(&w->upload, ret_why);
    if (clock_ms() < w->again_ms && (*w->why.s || !(hurries || w->first->next)))
        return BACKGROUND_BUSY;
    if (!w->place.remote)
        return w->first->n_stored > 0 ? append(w, ret_why) : put(w, ret_why);
    w->again_ms = clock_ms() + UPLOAD_EVERY_MS;
    w->first->is_sealed = true;
    if (background_start(&w->upload, w->cli, put, w))
        return BACKGROUND_BUSY;
    *ret_why = text_format("cannot start an upload: %s", strerror(errno));
    return CLI_ERROR;
}

void log_writer_pump(struct log_writer *w, bool hurries)
{
    struct queued *s;
    struct text why;
    int code;

    if (w->n_waiting == 0)
        return;
    while (w->first->bytes.len == 0)
        dequeue(w);
    code = attempt(w, hurries, &why);
    if (code == BACKGROUND_BUSY)
        return;
    if (code != CLI_OK) {
        w->why = text_format("%s", *why.s ? why.s : "an upload has failed");
        w->again_ms = clock_ms() + RETRY_MS;
        return;
    }
    s = w->first;
    w->why.s[0] = '\0';
    w->n_waiting -= s->bytes.len;
    s->n_stored += s->bytes.len;
    buf_deinit(&s->bytes);
    if (s->point_ms) {
        w->point_ms = s->point_ms;
        w->caught_up_ms = s->caught_up_ms;
        w->whole_ms = s->whole_ms;
    }
}

void log_writer_deinit(struct log_writer *w)
{
    background_stop(&w->upload);
    while (w->first)
        dequeue(w);
    place_close(&w->place);
}
