/* A node in a loop of poll(). It replies to each request in capitals, and sends its input to a broker.
 *
 *   cc main.c $(pkg-config --cflags --libs grapevine) -o upper
 *   echo hello | ./upper mesh=mesh1 type=upper seeds=TICKET
 */
#define _POSIX_C_SOURCE 200809L
#include <ctype.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <grapevine.h>

static void must(grapevine_error* error) {
    if (error == NULL) return;
    fprintf(stderr, "%s\n", error->message);
    grapevine_free(error);
    exit(1);
}

static void reply_in_capitals(grapevine_node node, const grapevine_item* message) {
    char reply[1024];
    const size_t size = message->data.size < sizeof reply ? message->data.size : sizeof reply;
    for (size_t i = 0; i < size; ++i)
        reply[i] = (char)toupper((unsigned char)message->data.data[i]);
    /* An error here means that the sender has stopped waiting. */
    grapevine_free(grapevine_answer(node, message->handle, GRAPEVINE_OK, reply, size));
}

int main(int argc, char** argv) {
    grapevine_node node;
    grapevine_handle service;
    struct pollfd ready[2] = {{.events = POLLIN}, {.fd = STDIN_FILENO, .events = POLLIN}};
    int is_asking = 0, has_stopped = 0;

    (void)argc;
    must(grapevine_start((const char* const*)argv + 1, &node));
    must(grapevine_serve(node, 0, "", NULL, &service));
    must(grapevine_descriptor(node, &ready[0].fd));
    while (!has_stopped && poll(ready, is_asking ? 1 : 2, -1) >= 0) {
        if (!is_asking && ready[1].revents != 0) {
            char line[1024];
            const ssize_t size = read(STDIN_FILENO, line, sizeof line);
            must(size > 0 ? grapevine_request(node, 1, "mesh1.broker", line, (size_t)size, NULL)
                          : grapevine_leave(node));
            is_asking = 1;
        }
        grapevine_batch* batch;
        must(grapevine_receive(node, 0, &batch));
        for (const grapevine_item* item = batch->first; item != NULL; item = item->next) {
            if (item->kind == GRAPEVINE_MESSAGE) reply_in_capitals(node, item);
            if (item->kind == GRAPEVINE_STOPPED) has_stopped = 1;
            if (item->kind != GRAPEVINE_DONE) continue;
            fwrite(item->data.data, 1, item->data.size, item->code == GRAPEVINE_OK ? stdout : stderr);
            fflush(stdout);
            is_asking = 0;
        }
        grapevine_free(batch);
    }
    must(grapevine_stop(node));
    return 0;
}
