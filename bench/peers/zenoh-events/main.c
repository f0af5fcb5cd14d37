// Events over Zenoh's advanced publisher and subscriber, for comparison; bench/events.py describes the arguments. The
// publisher listens with TLS, keeps all events in its cache, and blocks when a subscriber is behind.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <zenoh.h>

enum { kDelaysMax = 10000 };
static double delays[kDelaysMax];
static size_t count, received;

static double now(void) {
    struct timespec spec;
    clock_gettime(CLOCK_MONOTONIC, &spec);
    return spec.tv_sec + spec.tv_nsec * 1e-9;
}

static void check(z_result_t result) {
    if (result != Z_OK) exit(1);
}

static int compare(const void* one, const void* other) {
    return (*(const double*)one > *(const double*)other) - (*(const double*)one < *(const double*)other);
}

static void take(z_loaned_sample_t* sample, void* context) {
    (void)context;
    double sent = 0;
    z_bytes_reader_t reader = z_bytes_get_reader(z_sample_payload(sample));
    z_bytes_reader_read(&reader, (uint8_t*)&sent, sizeof sent);
    if (sent == 0) return (void)puts("ready");
    if (received < kDelaysMax) delays[received] = now() - sent;
    if (++received != count) return;
    const size_t measured = count < kDelaysMax ? count : kDelaysMax;
    qsort(delays, measured, sizeof *delays, compare);
    printf("%f %f %f\n", now(), delays[measured / 2], delays[measured * 99 / 100]);
}

static void put(const ze_loaned_advanced_publisher_t* publisher, const uint8_t* payload, size_t bytes) {
    z_owned_bytes_t copy;
    z_bytes_copy_from_buf(&copy, payload, bytes);
    check(ze_advanced_publisher_put(publisher, z_move(copy), NULL));
}

static void publish(const z_loaned_session_t* session, const z_loaned_keyexpr_t* key, char** words) {
    const size_t bytes = strtoul(words[4], NULL, 10), rate = strtoul(words[5], NULL, 10);
    ze_advanced_publisher_options_t options;
    ze_advanced_publisher_options_default(&options);
    options.publisher_options.congestion_control = Z_CONGESTION_CONTROL_BLOCK;
    ze_advanced_publisher_cache_options_default(&options.cache);
    options.cache.max_samples = count + 1;
    options.cache.congestion_control = Z_CONGESTION_CONTROL_BLOCK;
    ze_advanced_publisher_sample_miss_detection_options_default(&options.sample_miss_detection);
    options.publisher_detection = true;
    static ze_owned_advanced_publisher_t publisher;
    check(ze_declare_advanced_publisher(session, &publisher, key, &options));
    uint8_t* payload = calloc(bytes, 1);
    put(z_loan(publisher), payload, bytes);  // Whoever has this one is ready.
    puts(words[2]);
    getchar();
    for (size_t made = 0; made < count; ++made) {
        const double sent = now();
        memcpy(payload, &sent, sizeof sent);
        put(z_loan(publisher), payload, bytes);
        if (rate > 0) usleep(1000000 / rate);
    }
    puts("done");
}

static void subscribe(const z_loaned_session_t* session, const z_loaned_keyexpr_t* key) {
    ze_advanced_subscriber_options_t options;
    ze_advanced_subscriber_options_default(&options);
    ze_advanced_subscriber_history_options_default(&options.history);
    options.history.detect_late_publishers = true;
    ze_advanced_subscriber_recovery_options_default(&options.recovery);
    options.query_timeout_ms = 60000;
    z_owned_closure_sample_t callback;
    z_closure(&callback, take, NULL, NULL);
    static ze_owned_advanced_subscriber_t subscriber;
    check(ze_declare_advanced_subscriber(session, &subscriber, key, z_move(callback), &options));
}

int main(int argc, char** argv) {
    if (argc < 4) return 2;
    setlinebuf(stdout);
    const int publishes = strcmp(argv[1], "pub") == 0;
    count = strtoul(argv[3], NULL, 10);
    const char* tls = getenv("BENCH_TLS");
    char text[2000];
    snprintf(text, sizeof text,
             "{mode:'%s',%s:{endpoints:['%s']},scouting:{multicast:{enabled:false},gossip:{enabled:false}},"
             "transport:{shared_memory:{enabled:false},link:{tls:{root_ca_certificate:'%s/authority.pem',"
             "listen_certificate:'%s/server.pem',listen_private_key:'%s/server.key'}}}}",
             publishes ? "peer" : "client", publishes ? "listen" : "connect", argv[2], tls, tls, tls);
    z_owned_config_t config;
    check(zc_config_from_str(&config, text));
    z_owned_session_t session;
    check(z_open(&session, z_move(config), NULL));
    z_view_keyexpr_t key;
    z_view_keyexpr_from_str(&key, "bench/events");
    if (publishes)
        publish(z_loan(session), z_loan(key), argv);
    else
        subscribe(z_loan(session), z_loan(key));
    pause();
}
