/* include/grapevine.h at this version of its symbols, without comments. Never edit it: tests/abi_test.py. */
#ifndef GRAPEVINE_H
#define GRAPEVINE_H
#include <stddef.h>
#include <stdint.h>
#ifdef __cplusplus
extern "C" {
#endif
#pragma GCC visibility push(default)
typedef uint64_t grapevine_node;
typedef uint64_t grapevine_handle;
enum grapevine_code {
    GRAPEVINE_OK = 0,
    GRAPEVINE_FAILED = 1,
    GRAPEVINE_INVALID = 2,
    GRAPEVINE_NOT_FOUND = 3,
    GRAPEVINE_EXHAUSTED = 4,
    GRAPEVINE_BUSY = 5,
    GRAPEVINE_DENIED = 6,
    GRAPEVINE_AGAIN = 7,
    GRAPEVINE_CLOSED = 8,
    GRAPEVINE_RESET = 9,
    GRAPEVINE_UNKNOWN_MESH = 10,
    GRAPEVINE_NO_SUCH_NODE = 11,
    GRAPEVINE_AMBIGUOUS = 12,
    GRAPEVINE_UNREACHABLE = 13,
    GRAPEVINE_REFUSED = 14,
    GRAPEVINE_HANDLER_FAILED = 15,
    GRAPEVINE_TOO_LARGE = 16,
    GRAPEVINE_PEER_BUSY = 17,
    GRAPEVINE_DEADLINE = 18,
    GRAPEVINE_IN_DOUBT = 19,
    GRAPEVINE_CANCELLED = 20
};
typedef struct grapevine_error {
    uint32_t code;
    const char* message;
} grapevine_error;
typedef struct grapevine_bytes {
    const char* data;
    size_t size;
} grapevine_bytes;
typedef struct grapevine_field {
    const char* name;
    grapevine_bytes value;
} grapevine_field;
enum grapevine_kind {
    GRAPEVINE_DONE = 1,
    GRAPEVINE_MESSAGE = 2,
    GRAPEVINE_STREAM = 3,
    GRAPEVINE_EVENT = 4,
    GRAPEVINE_GAP = 5,
    GRAPEVINE_CAUGHT_UP = 6,
    GRAPEVINE_NOTE = 7,
    GRAPEVINE_MEMBER = 8,
    GRAPEVINE_ISSUE = 9,
    GRAPEVINE_LOG = 10,
    GRAPEVINE_LOST = 11,
    GRAPEVINE_STOPPED = 12
};
enum grapevine_flag {
    GRAPEVINE_IS_REQUEST = 1,
    GRAPEVINE_IS_VOUCHED = 2,
    GRAPEVINE_HANDLED = 4,
    GRAPEVINE_MAYBE_HANDLED = 8,
    GRAPEVINE_IS_CRITICAL = 16,
    GRAPEVINE_HAS_ENDED = 32
};
typedef struct grapevine_item {
    const struct grapevine_item* next;
    uint64_t tag;
    grapevine_handle handle;
    uint32_t kind;
    uint32_t code;
    uint32_t flags;
    uint32_t field_count;
    const grapevine_field* fields;
    grapevine_bytes name;
    grapevine_bytes peer;
    grapevine_bytes peer_name;
    grapevine_bytes data;
    uint64_t epoch;
    uint64_t offset;
    int64_t time_ms;
} grapevine_item;
typedef struct grapevine_batch {
    const grapevine_item* first;
    size_t size;
} grapevine_batch;
enum grapevine_send_flag {
    GRAPEVINE_IDEMPOTENT = 1,
    GRAPEVINE_ORDERED = 2
};
typedef struct grapevine_send_options {
    size_t size;
    uint32_t timeout_ms;
    uint32_t flags;
    const char* traceparent;
} grapevine_send_options;
typedef struct grapevine_serve_options {
    size_t size;
    uint32_t concurrency;
    uint32_t queue_max;
    uint64_t payload_max;
} grapevine_serve_options;
typedef struct grapevine_publish_options {
    size_t size;
    const grapevine_field* headers;
    uint32_t header_count;
    uint32_t copies;
} grapevine_publish_options;
typedef struct grapevine_subscribe_options {
    size_t size;
    int64_t from_ms;
    const char* cursor;
} grapevine_subscribe_options;
void grapevine_free(const void* memory);
grapevine_error* grapevine_start(const char* const* settings, grapevine_node* node);
grapevine_error* grapevine_leave(grapevine_node node);
grapevine_error* grapevine_stop(grapevine_node node);
grapevine_error* grapevine_descriptor(grapevine_node node, int* descriptor);
grapevine_error* grapevine_receive(grapevine_node node, int timeout_ms, grapevine_batch** batch);
grapevine_error* grapevine_self(grapevine_node node, grapevine_batch** batch);
grapevine_error* grapevine_members(grapevine_node node, grapevine_batch** batch);
grapevine_error* grapevine_health(grapevine_node node, grapevine_batch** batch);
grapevine_error* grapevine_watch(grapevine_node node, uint64_t tag, uint32_t kind, grapevine_handle* watch);
grapevine_error* grapevine_close(grapevine_node node, grapevine_handle handle);
grapevine_error* grapevine_send(grapevine_node node, uint64_t tag, const char* name, const void* data, size_t size,
                                const grapevine_send_options* options);
grapevine_error* grapevine_request(grapevine_node node, uint64_t tag, const char* name, const void* data, size_t size,
                                   const grapevine_send_options* options);
grapevine_error* grapevine_cancel(grapevine_node node, uint64_t tag);
grapevine_error* grapevine_serve(grapevine_node node, uint64_t tag, const char* name,
                                 const grapevine_serve_options* options, grapevine_handle* service);
grapevine_error* grapevine_answer(grapevine_node node, grapevine_handle message, uint32_t code, const void* data,
                                  size_t size);
grapevine_error* grapevine_connect(grapevine_node node, uint64_t tag, const char* name,
                                   const grapevine_send_options* options);
grapevine_error* grapevine_listen(grapevine_node node, uint64_t tag, const char* name, grapevine_handle* listener);
grapevine_error* grapevine_read(grapevine_node node, uint64_t tag, grapevine_handle source);
grapevine_error* grapevine_write(grapevine_node node, uint64_t tag, grapevine_handle stream, const void* data,
                                 size_t size);
grapevine_error* grapevine_finish(grapevine_node node, grapevine_handle stream);
grapevine_error* grapevine_reset(grapevine_node node, grapevine_handle stream, uint32_t code);
grapevine_error* grapevine_set_forwarding(grapevine_node node, const char* const* rules);
grapevine_error* grapevine_publish(grapevine_node node, uint64_t tag, const char* topic, const void* data, size_t size,
                                   const grapevine_publish_options* options);
grapevine_error* grapevine_subscribe(grapevine_node node, const char* pattern,
                                     const grapevine_subscribe_options* options, grapevine_handle* subscription);
grapevine_error* grapevine_cursor(grapevine_node node, grapevine_handle subscription, uint64_t count, char** cursor);
grapevine_error* grapevine_waiting_for(grapevine_node node, grapevine_handle subscription, grapevine_batch** batch);
#pragma GCC visibility pop
#ifdef __cplusplus
}
#endif
#endif
