package main

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

var acknowledgedWrites int

// Clients that write new keys under one prefix, through every node, until they are stopped.
type writers struct {
	client       client
	prefix       string
	isStopped    atomic.Bool
	running      sync.WaitGroup
	mutex        sync.Mutex
	acknowledged []string
}

func startWriters(c client, hosts []*host) *writers {
	w := &writers{client: c, prefix: fmt.Sprintf("loss%d/", totals.losses)}
	for _, h := range hosts {
		h := h
		w.repeat(5*time.Millisecond, func(number int) {
			key := fmt.Sprintf("%s%v/%d", w.prefix, h, number)
			if status, _ := c.send(h, "PUT", "/v1/kv/"+key, []byte("x")); status == http.StatusOK {
				w.mutex.Lock()
				defer w.mutex.Unlock()
				w.acknowledged = append(w.acknowledged, key)
			}
		})
	}
	return w
}

// Adds large values that do not compress, so that records span sectors and segments fill up. They
// end with the returned function, because a recovering node could not keep up with them.
func (w *writers) addBulkLoad(hosts []*host) (stop func()) {
	var isOver atomic.Bool
	value := make([]byte, 256<<10)
	must(rand.Read(value))
	w.repeat(20*time.Millisecond, func(number int) {
		if !isOver.Load() {
			w.client.send(hosts[number%len(hosts)], "PUT", "/v1/kv/bulk", value)
		}
	})
	return func() { isOver.Store(true) }
}

func (w *writers) repeat(pause time.Duration, body func(number int)) {
	w.running.Add(1)
	go func() {
		defer w.running.Done()
		for number := 0; !w.isStopped.Load(); number++ {
			body(number)
			time.Sleep(pause)
		}
	}()
}

func (w *writers) stop() {
	w.isStopped.Store(true)
	w.running.Wait()
	acknowledgedWrites += len(w.acknowledged)
}

func (w *writers) verify(hosts ...*host) {
	for _, h := range hosts {
		w.client.requireKeys(h, w.prefix, w.acknowledged)
	}
}
