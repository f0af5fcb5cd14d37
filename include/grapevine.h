/* The C interface of grapevine (C99). docs/reference/c.md is its guide, and examples/c a complete program.
 *
 * THREADS. A node runs on a thread of its own, which never calls the application and never waits for it. Every function
 * may be called from any thread, though not from a signal handler. Only grapevine_start(), grapevine_stop() and
 * grapevine_receive() wait for long; functions that return an answer wait for one turn of the node's loop.
 *
 * THE QUEUE. Results, messages and events are *items* in the node's queue. Wait until grapevine_descriptor() is
 * readable, then call grapevine_receive(). An item has the `tag`, any number of yours, of the call that caused it. To
 * send, request, connect, read, write or publish begins an *operation*: if the call returns no error, exactly one
 * GRAPEVINE_DONE follows.
 *
 * MEMORY. The library copies what you pass before it returns. Each pointer that it returns, an error, a batch or a
 * text, is yours: it is one allocation, stays valid when its node has gone, and is released by grapevine_free().
 *
 * ERRORS. A function returns NULL, or an error that names the argument and the rule. It has then written nothing to its
 * output arguments. Text is UTF-8 and ends with a NUL. No exception or signal comes from the library.
 *
 * HANDLES are numbers that are never 0 and never used twice. One that is closed, or made up, gives GRAPEVINE_CLOSED.
 *
 * PROCESSES. Nodes that are open at exit() leave their meshes, and say on stderr if they could not hand over. In the
 * child of a fork(), the parent's nodes count as closed, and new ones may be started.
 *
 * COMPATIBILITY. Later releases add functions, constants, settings, fields, and members at the end of structures other
 * than grapevine_bytes and grapevine_field. Ignore items and fields that you do not know. */
#ifndef GRAPEVINE_H
#define GRAPEVINE_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif
#ifdef __GNUC__
#pragma GCC visibility push(default)
#endif

typedef uint64_t grapevine_node;
typedef uint64_t grapevine_handle; /* A service, message, listener, stream, subscription or watch of one node. */

enum grapevine_code {
    GRAPEVINE_OK = 0,
    GRAPEVINE_FAILED = 1,    /* Anything without a code of its own. */
    GRAPEVINE_INVALID = 2,   /* An argument breaks a rule. */
    GRAPEVINE_NOT_FOUND = 3, /* A file, for example. */
    GRAPEVINE_EXHAUSTED = 4, /* A limit is reached: a quota, the disk, memory, descriptors. */
    GRAPEVINE_BUSY = 5,      /* It is in use: a port, a data directory, a name, a stream's read or write. */
    GRAPEVINE_DENIED = 6,
    GRAPEVINE_AGAIN = 7,  /* Too many operations are under way. Retry after receiving a GRAPEVINE_DONE. */
    GRAPEVINE_CLOSED = 8, /* The node has stopped, or the handle is not open. */
    GRAPEVINE_RESET = 9,  /* The stream was reset by its peer, or is lost. */
    /* How a message can fail; docs/concepts/delivery.md says what each promises. */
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
    uint32_t code;       /* enum grapevine_code */
    const char* message; /* One line for people. */
} grapevine_error;

/* In an item, `data` is never NULL, and a NUL follows the `size` bytes. */
typedef struct grapevine_bytes {
    const char* data;
    size_t size;
} grapevine_bytes;

typedef struct grapevine_field {
    const char* name;
    grapevine_bytes value;
} grapevine_field;

/* Each kind lists the members that it sets besides `tag`. The others are 0 or empty. */
enum grapevine_kind {
    /* An operation has ended: `code`, and in `data` the result or the error's message. Its function says more. */
    GRAPEVINE_DONE = 1,
    /* For grapevine_answer(): `handle`, `name` as addressed, `peer`, `peer_name`, `data`, `flags`, `time_ms` until its
     * deadline, and the field "traceparent" if a trace context came with it. */
    GRAPEVINE_MESSAGE = 2,
    /* A peer has opened a stream, which you must close: `handle`, `name` as addressed, `peer`, `peer_name`, `flags`. */
    GRAPEVINE_STREAM = 3,
    /* `name` is the topic, `peer` the publisher, `time_ms` its Unix time; `epoch`, `offset`, `data`; headers as fields.
     */
    GRAPEVINE_EVENT = 4,
    /* Events that will not come (docs/concepts/topics.md). `name` is the tenant, `peer` the publisher, `data` the
     * reason. They begin at `epoch` and `offset`, and end before the fields "to_epoch" and "to_offset". */
    GRAPEVINE_GAP = 5,
    /* All events of the reachable holders have been delivered. `offset` counts the holders that may have more. */
    GRAPEVINE_CAUGHT_UP = 6,
    /* `data` is a status message about the holder `peer`: it refused, broke a rule, or has not answered yet. */
    GRAPEVINE_NOTE = 7,
    /* A node of the mesh: `peer`, `peer_name`. In a list, the fields are "mesh", "type", "version", and any number of
     * "address" and "service". From a watch, `name` is "joined", "updated", "left", "died", "stale", "suspected",
     * "refuted" or "expelled", and `data` a line for people. */
    GRAPEVINE_MEMBER = 8,
    /* Something is wrong (docs/reference/health.md): `name` is its code, `data` a sentence, `time_ms` its age; `flags`;
     * the field "subject". */
    GRAPEVINE_ISSUE = 9,
    /* With the setting "log_to=queue": `name` is the site, `data` the message, `time_ms` its Unix time, and `code` the
     * level, from 1 (error) to 5 (trace); attributes as fields. The tag is 0. */
    GRAPEVINE_LOG = 10,
    /* Items of the watch with this tag, or of the log, were dropped, because 4,096 of them waited. */
    GRAPEVINE_LOST = 11,
    /* The node has left its mesh, and all operations have ended. From now on each batch is this item. `code` and `data`
     * are an error if it could not hand over its events. */
    GRAPEVINE_STOPPED = 12,
    /* With GRAPEVINE_PACKED: successive events without headers, which differ only in their data and in their offsets.
     * It is like the first one's GRAPEVINE_EVENT, but `data` has all payloads. The field "sizes" has a uint32_t for
     * each, not aligned. */
    GRAPEVINE_EVENTS = 13
};

enum grapevine_flag {
    GRAPEVINE_IS_REQUEST = 1,    /* MESSAGE: its sender waits for a reply. */
    GRAPEVINE_IS_VOUCHED = 2,    /* MESSAGE, STREAM: not only `peer` is proven, but also `peer_name`. */
    GRAPEVINE_HANDLED = 4,       /* DONE of a message: a handler has seen it. */
    GRAPEVINE_MAYBE_HANDLED = 8, /* DONE of a message: a handler may have seen it, or may yet. */
    GRAPEVINE_IS_CRITICAL = 16,  /* ISSUE: the node does not do what it was started for. */
    GRAPEVINE_HAS_ENDED = 32     /* ISSUE of a watch: it is over. */
};

typedef struct grapevine_item {
    const struct grapevine_item* next; /* Of the same batch, or NULL. */
    uint64_t tag;                      /* As given to the function that caused it. */
    grapevine_handle handle;
    uint32_t kind;  /* enum grapevine_kind */
    uint32_t code;  /* enum grapevine_code */
    uint32_t flags; /* enum grapevine_flag */
    uint32_t field_count;
    const grapevine_field* fields;
    grapevine_bytes name;
    grapevine_bytes peer;      /* A node's id: 64 hex characters. */
    grapevine_bytes peer_name; /* "mesh1.app.239dc9" */
    grapevine_bytes data;
    uint64_t epoch;
    uint64_t offset;
    int64_t time_ms;
} grapevine_item;

typedef struct grapevine_batch {
    const grapevine_item* first; /* NULL if it is empty. */
    size_t size;                 /* Of the allocation, which begins here and holds all that it points to. */
} grapevine_batch;

/* Options may be NULL. Otherwise set `size` to the structure's, and leave 0 whatever is to have its default. A member
 * that the library is too old to know is an error unless it is 0. */

enum grapevine_send_flag {
    GRAPEVINE_IDEMPOTENT = 1, /* It may be handled twice, so it is retried elsewhere if its outcome is in doubt. */
    GRAPEVINE_ORDERED = 2     /* In order with this node's other ordered messages to the same name. */
};

typedef struct grapevine_send_options {
    size_t size;
    uint32_t timeout_ms;     /* Up to 60,000; default 10,000. */
    uint32_t flags;          /* enum grapevine_send_flag */
    const char* traceparent; /* A W3C trace context, whose trace the message continues. */
} grapevine_send_options;

typedef struct grapevine_serve_options {
    size_t size;
    uint32_t concurrency; /* Unanswered messages at a time; default 64. */
    uint32_t queue_max;   /* Messages queued beyond that; default 1,024. Further ones are answered as busy. */
    uint64_t payload_max; /* In bytes; default 16 MiB. */
    /* Who may call, up to a NULL: host names, ids, "mesh.type", "mesh", or "*" for all. The default is everybody in an
     * open mesh, and no other node in a closed one. */
    const char* const* allow;
} grapevine_serve_options;

typedef struct grapevine_publish_options {
    size_t size;
    const grapevine_field* headers; /* At most 32, and 8 KiB in all. */
    uint32_t header_count;
    uint32_t copies; /* The event counts as stored only when so many keepers have it, too; up to 16. */
} grapevine_publish_options;

enum grapevine_subscribe_flag {
    GRAPEVINE_PACKED = 1, /* Events without headers come as GRAPEVINE_EVENTS, which is faster for small ones. */
    GRAPEVINE_LAST = 2    /* Begin with the newest event of each topic and publisher. `from_ms` must be 0. */
};

typedef struct grapevine_subscribe_options {
    size_t size;
    int64_t from_ms;    /* From this Unix time, by the publishers' clocks. 0: from now. 1: all that is left. */
    const char* cursor; /* From grapevine_cursor(), for the same pattern. It replaces `from_ms`. */
    uint64_t flags;     /* enum grapevine_subscribe_flag */
} grapevine_subscribe_options;

typedef struct grapevine_group_options {
    size_t size;
    int64_t from_ms;      /* Where a new group begins: at this Unix time. 0: at all that is left. -1: now. */
    uint32_t concurrency; /* How many events may be unsettled, up to 1024. 0: 1. */
    uint32_t attempts;    /* The failures after which an event is a dead letter, up to 1000. 0: 5. */
    uint64_t ack_wait_ms; /* An event fails unless it is settled in this time, of 100 ms to 24 h. 0: 30 s. */
} grapevine_group_options;

/* Releases an error, a batch or a text. NULL is allowed. */
void grapevine_free(const void* memory);

/* ---- Nodes */

/* Starts a node, which begins to look for its mesh. `settings` ends with NULL. Each is "KEY=VALUE", with the keys of
 * the configuration file (docs/reference/c.md); repeat a key to give a list. "mesh" and "type" are required, or else
 * "token" from `grapevine invite`; then it waits up to "join_timeout" (30 s) to be admitted. Without "data_dir",
 * nothing is kept. The log goes to stderr, unless there is "log_to=queue". */
grapevine_error* grapevine_start(const char* const* settings, grapevine_node* node);

/* Begins to leave the mesh; GRAPEVINE_STOPPED follows within 11 s. It waits up to 2 s for streams that were closed, and
 * up to 7 s to hand over its events: to the keepers that are there, or else to its subscribers. The operation "stop" of
 * the control socket has the same effect. */
grapevine_error* grapevine_leave(grapevine_node node);

/* Leaves, waits for that, and releases the node with its queue, its descriptor and all its handles. It
 * does so also if it returns the error of GRAPEVINE_STOPPED. */
grapevine_error* grapevine_stop(grapevine_node node);

/* A descriptor that is readable while the queue has items. Do not read or close it. On Windows it is a SOCKET. */
grapevine_error* grapevine_descriptor(grapevine_node node, int* descriptor);

/* Takes items from the queue, about 1,000 or 1 MiB at most. It waits up to `timeout_ms` for the first, or without limit
 * if that is negative. The batch is empty if none came, or if a signal has interrupted the wait. */
grapevine_error* grapevine_receive(grapevine_node node, int timeout_ms, grapevine_batch** batch);

/* One GRAPEVINE_MEMBER for this node. Its `data` is the ticket by which others join. */
grapevine_error* grapevine_self(grapevine_node node, grapevine_batch** batch);

/* One GRAPEVINE_MEMBER for each node of the mesh that is known now, this one included. */
grapevine_error* grapevine_members(grapevine_node node, grapevine_batch** batch);

/* One GRAPEVINE_ISSUE for each thing that is wrong now. */
grapevine_error* grapevine_health(grapevine_node node, grapevine_batch** batch);

/* From now on, the queue gets a GRAPEVINE_MEMBER or GRAPEVINE_ISSUE with this tag for each change. `kind` says which.
 */
grapevine_error* grapevine_watch(grapevine_node node, uint64_t tag, uint32_t kind, grapevine_handle* watch);

/* Closes any handle. Items that are in the queue already still come. A message that is closed is refused. A stream
 * sends what was written and then finishes; it is reset if more data arrives. */
grapevine_error* grapevine_close(grapevine_node node, grapevine_handle handle);

/* ---- Messages. 4,096 of them, or 32 MiB, may be under way; then GRAPEVINE_AGAIN. */

/* Sends up to 16 MiB to a node ("mesh1.broker.239dc9"), to any of a type ("mesh1.broker"), to a service
 * ("mesh1.db/pg") or to an id. The outcome is a GRAPEVINE_DONE with this `tag`, and with `flags` and `peer`. Its code
 * is GRAPEVINE_OK if a handler has acknowledged the message. */
grapevine_error* grapevine_send(grapevine_node node, uint64_t tag, const char* name, const void* data, size_t size,
                                const grapevine_send_options* options);

/* The same with a reply, which is the `data` of DONE. */
grapevine_error* grapevine_request(grapevine_node node, uint64_t tag, const char* name, const void* data, size_t size,
                                   const grapevine_send_options* options);

/* Ends each send, request and connect with this tag as GRAPEVINE_CANCELLED, unless it has ended already. */
grapevine_error* grapevine_cancel(grapevine_node node, uint64_t tag);

/* From now on, the queue gets a GRAPEVINE_MESSAGE with this tag for each message to `name`. "/pg" offers the service
 * `pg`, and "" takes all that is sent to the node itself. A message whose deadline passes is taken out of the queue. */
grapevine_error* grapevine_serve(grapevine_node node, uint64_t tag, const char* name,
                                 const grapevine_serve_options* options, grapevine_handle* service);

/* Answers a message, and closes its handle. `code` is GRAPEVINE_OK with a reply of up to 60 KiB; or, with a text of
 * up to 256 bytes, GRAPEVINE_HANDLER_FAILED, or GRAPEVINE_REFUSED if another node may try. After the message's
 * deadline its handle closes by itself. */
grapevine_error* grapevine_answer(grapevine_node node, grapevine_handle message, uint32_t code, const void* data,
                                  size_t size);

/* ---- Streams of bytes. Each may have one read and one write under way. */

/* Opens a stream to a name. DONE has `peer`, and its `handle`, which you must close. Of the options, only `timeout_ms`
 * may be set.
 */
grapevine_error* grapevine_connect(grapevine_node node, uint64_t tag, const char* name,
                                   const grapevine_send_options* options);

/* From now on, the queue gets a GRAPEVINE_STREAM with this tag for each stream to `name`, named as in
 * grapevine_serve(). Of the options, only `allow` is used. */
grapevine_error* grapevine_listen(grapevine_node node, uint64_t tag, const char* name,
                                  const grapevine_serve_options* options, grapevine_handle* listener);

/* Of a stream: DONE has the next bytes, or none if the peer has finished. Of a subscription: one or more items of the
 * kinds EVENT, GAP, CAUGHT_UP and NOTE come with this tag, and then DONE. Unread data stays with its sender. */
grapevine_error* grapevine_read(grapevine_node node, uint64_t tag, grapevine_handle source);

/* Writes up to 16 MiB. DONE comes when the send buffer has taken all of it. */
grapevine_error* grapevine_write(grapevine_node node, uint64_t tag, grapevine_handle stream, const void* data,
                                 size_t size);

/* Tells the peer that nothing follows what was written. The other direction goes on. */
grapevine_error* grapevine_finish(grapevine_node node, grapevine_handle stream);

/* Gives up both directions, tells the peer `code`, and closes the handle. */
grapevine_error* grapevine_reset(grapevine_node node, grapevine_handle stream, uint32_t code);

/* Runs an operation of docs/reference/operations.md, such as "status", "invite" or "remove". `arguments` is a JSON
 * object, or NULL. DONE has the result as a JSON object in `data`, or the error that the command line would print. It
 * counts as a message that is under way. */
grapevine_error* grapevine_call(grapevine_node node, uint64_t tag, const char* operation, const char* arguments);

/* Replaces the rules by which TCP connections are carried (docs/concepts/forwarding.md). `rules` are settings with the
 * keys "expose", "allow", "proxy_protocol" and "forward". If a rule is invalid, nothing changes. If listening on an
 * address fails, all other rules still take effect. */
grapevine_error* grapevine_set_forwarding(grapevine_node node, const char* const* rules);

/* ---- Events (docs/concepts/topics.md). 65,536 of them, or 64 MiB, may wait to be stored; then GRAPEVINE_AGAIN. */

/* Appends up to 16 MiB to this node's log, in the order of the calls. DONE has `epoch` and `offset`, and comes when the
 * event is on disk, if the node has a data directory. After an error in DONE, it may be delivered all the same. */
grapevine_error* grapevine_publish(grapevine_node node, uint64_t tag, const char* topic, const void* data, size_t size,
                                   const grapevine_publish_options* options);

/* The same for 1 to 65,536 events of one topic, with 16 MiB in all. `data` has their bytes one after another, and
 * `sizes` says how many each has. There is one DONE, for the last. All get the headers, but a header "event-id" gets
 * "/1", "/2" and so on appended. */
grapevine_error* grapevine_publish_many(grapevine_node node, uint64_t tag, const char* topic, const void* data,
                                        const uint32_t* sizes, size_t count, const grapevine_publish_options* options);

/* Subscribes to the topics that match, such as "acme/orders/eu"; docs/concepts/topics.md has the wildcards. Take its
 * items with grapevine_read(). */
grapevine_error* grapevine_subscribe(grapevine_node node, const char* pattern,
                                     const grapevine_subscribe_options* options, grapevine_handle* subscription);

/* As grapevine_subscribe(), but shares the events with the other members of a consumer group (docs/concepts/groups.md).
 * The `code` of each GRAPEVINE_EVENT counts its attempts. A GRAPEVINE_NOTE whose `code` is an error is the last item.
 * */
grapevine_error* grapevine_consume(grapevine_node node, const char* pattern, const char* group,
                                   const grapevine_group_options* options, grapevine_handle* subscription);

/* Settles the `number`-th GRAPEVINE_EVENT of a subscription of grapevine_consume(), counted from 1. A `failure` of NULL
 * acknowledges it. Otherwise that says why it has failed, and it is tried again. */
grapevine_error* grapevine_settle(grapevine_node node, grapevine_handle subscription, uint64_t number,
                                  const char* failure);

/* Returns the cursor after the subscription's first `count` items. DONE does not count, and each event in a
 * GRAPEVINE_EVENTS counts as one. `count` must include all items before the last read. It also works after
 * GRAPEVINE_STOPPED. */
grapevine_error* grapevine_cursor(grapevine_node node, grapevine_handle subscription, uint64_t count, char** cursor);

/* One GRAPEVINE_NOTE for each holder that has not answered, or has events that are still to come. */
grapevine_error* grapevine_waiting_for(grapevine_node node, grapevine_handle subscription, grapevine_batch** batch);

#ifdef __GNUC__
#pragma GCC visibility pop
#endif
#ifdef __cplusplus
}
#endif
#endif
