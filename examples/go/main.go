// Asks a broker from several goroutines at once, through cgo:
//
//	go run . mesh=mesh1 type=asker seeds=TICKET
package main

// #cgo pkg-config: grapevine
// #include <stdlib.h>
// #include <grapevine.h>
import "C"

import (
	"errors"
	"fmt"
	"log"
	"os"
	"runtime/cgo"
	"sync"
	"unsafe"
)

type result struct {
	data []byte
	err  error
}

func asError(failed *C.grapevine_error) error {
	if failed == nil {
		return nil
	}
	defer C.grapevine_free(unsafe.Pointer(failed))
	return errors.New(C.GoString(failed.message))
}

// dispatch hands each result to the channel that its tag stands for, until the node has stopped.
func dispatch(node C.grapevine_node) {
	var batch *C.grapevine_batch
	for stopped := false; !stopped && asError(C.grapevine_receive(node, -1, &batch)) == nil; {
		for item := batch.first; item != nil; item = item.next {
			stopped = item.kind == C.GRAPEVINE_STOPPED
			if item.kind == C.GRAPEVINE_DONE {
				ended := result{data: C.GoBytes(unsafe.Pointer(item.data.data), C.int(item.data.size))}
				if item.code != C.GRAPEVINE_OK {
					ended = result{err: errors.New(string(ended.data))}
				}
				cgo.Handle(item.tag).Value().(chan result) <- ended
			}
		}
		C.grapevine_free(unsafe.Pointer(batch))
	}
}

func request(node C.grapevine_node, name string, data []byte) ([]byte, error) {
	done := make(chan result, 1)
	tag, to := cgo.NewHandle(done), C.CString(name)
	defer tag.Delete()
	defer C.free(unsafe.Pointer(to))
	bytes := unsafe.Pointer(unsafe.SliceData(data))
	if err := asError(C.grapevine_request(node, C.uint64_t(tag), to, bytes, C.size_t(len(data)), nil)); err != nil {
		return nil, err
	}
	ended := <-done
	return ended.data, ended.err
}

func main() {
	settings := make([]*C.char, len(os.Args))
	for i, setting := range os.Args[1:] {
		settings[i] = C.CString(setting)
	}
	var node C.grapevine_node
	if err := asError(C.grapevine_start(&settings[0], &node)); err != nil {
		log.Fatal(err)
	}
	defer func() {
		if err := asError(C.grapevine_stop(node)); err != nil {
			log.Print(err)
		}
	}()
	go dispatch(node)

	var askers sync.WaitGroup
	for i := 0; i < 4; i++ {
		askers.Add(1)
		go func(question string) {
			defer askers.Done()
			reply, err := request(node, "mesh1.broker", []byte(question))
			if err != nil {
				log.Fatal(err)
			}
			fmt.Println(string(reply))
		}(fmt.Sprint("hello ", i))
	}
	askers.Wait()
}
