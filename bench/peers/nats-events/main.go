// Events over NATS, for comparison; bench/events.py describes the arguments. The first one is `core`, `jetstream`, or
// `synced` for JetStream with a sync after each write. The server is a process of its own: `serve FOLDER` prints its URL.
package main

import (
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"log"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"golang.org/x/sys/unix"
)

const subject = "bench.events"

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func now() int64 {
	var spec unix.Timespec
	check(unix.ClockGettime(unix.CLOCK_MONOTONIC, &spec))
	return spec.Nano()
}

func main() {
	number := func(index int) int { return must(strconv.Atoi(os.Args[index])) }
	stored := os.Args[1] != "core"
	switch os.Args[2] {
	case "serve":
		serve(stored, os.Args[3])
	case "pub":
		publish(stored, os.Args[3], number(4), number(5), number(6))
	case "sub":
		subscribe(stored, os.Args[3], number(4))
	}
	time.Sleep(time.Hour)
}

func connect(url string) *nats.Conn {
	return must(nats.Connect(url, nats.RootCAs(os.Getenv("BENCH_TLS")+"/authority.pem")))
}

func serve(stored bool, folder string) {
	certificate := must(tls.LoadX509KeyPair(os.Getenv("BENCH_TLS")+"/server.pem", os.Getenv("BENCH_TLS")+"/server.key"))
	instance := must(server.NewServer(&server.Options{Host: "127.0.0.1", Port: server.RANDOM_PORT, NoSigs: true,
		JetStream: stored, StoreDir: folder, SyncAlways: os.Args[1] == "synced",
		TLSConfig: &tls.Config{Certificates: []tls.Certificate{certificate}}}))
	instance.Start()
	if !instance.ReadyForConnections(10 * time.Second) {
		log.Fatal("the server is not ready")
	}
	fmt.Println(instance.ClientURL())
}

func publish(stored bool, url string, count, bytes, rate int) {
	connection := connect(url)
	// What may be unacknowledged is as in grapevine: 8 MiB. The server drops what exceeds 10,000 requests.
	streams := must(connection.JetStream(nats.PublishAsyncMaxPending(min(4000, 8<<20/bytes))))
	if stored {
		must(streams.AddStream(&nats.StreamConfig{Name: "bench", Subjects: []string{subject}, Storage: nats.FileStorage}))
	}
	fmt.Println(url)
	must(os.Stdin.Read(make([]byte, 1)))
	payload := make([]byte, bytes)
	for range count {
		binary.LittleEndian.PutUint64(payload, uint64(now()))
		if stored {
			must(streams.PublishAsync(subject, payload, nats.StallWait(time.Minute)))
		} else {
			check(connection.Publish(subject, payload))
		}
		if rate > 0 {
			time.Sleep(time.Second / time.Duration(rate))
		}
	}
	<-streams.PublishAsyncComplete()
	check(connection.Flush())
	fmt.Println("done")
}

func subscribe(stored bool, url string, count int) {
	connection := connect(url)
	var delays []int64
	received := 0
	take := func(message *nats.Msg) {
		if len(delays) < 10000 {
			delays = append(delays, now()-int64(binary.LittleEndian.Uint64(message.Data)))
		}
		if received++; received == count {
			slices.Sort(delays)
			fmt.Println(float64(now())/1e9, float64(delays[len(delays)/2])/1e9, float64(delays[len(delays)*99/100])/1e9)
		}
	}
	var subscription *nats.Subscription
	if stored {
		subscription = must(must(connection.JetStream()).Subscribe(subject, take, nats.OrderedConsumer(), nats.DeliverAll()))
	} else {
		subscription = must(connection.Subscribe(subject, take))
	}
	check(subscription.SetPendingLimits(-1, -1))
	check(connection.Flush())
	fmt.Println("ready")
}
