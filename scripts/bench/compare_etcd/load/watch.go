package main

import (
	"context"
	"errors"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
)

// An event that arrives later than this after the last write counts as missed.
const deliveryTimeout = 30 * time.Second

// watchedPrefix compares the acknowledged writes under a prefix with the events that its watchers
// receive. Each write changes one key, so a revision identifies an event.
type watchedPrefix struct {
	prefix string

	mutex    sync.Mutex
	written  []int64
	newest   int64
	watchers []*watcher
}

type watcher struct {
	received map[int64]bool
	newest   int64
	// Events that were repeated or out of order.
	duplicated int
	closed     bool
}

func (p *watchedPrefix) expect(revision int64) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.written = append(p.written, revision)
	if revision > p.newest {
		p.newest = revision
	}
}

// watch adds a watcher, and returns once the server has created it.
func (p *watchedPrefix) watch(client *clientv3.Client, from int64, options ...clientv3.OpOption) {
	options = append(options, clientv3.WithPrefix(), clientv3.WithRev(from), clientv3.WithCreatedNotify())
	responses := client.Watch(context.Background(), p.prefix, options...)
	if first := <-responses; !first.Created || first.Err() != nil {
		fatal("cannot watch %s: %v", p.prefix, first.Err())
	}
	w := &watcher{received: map[int64]bool{}}
	p.watchers = append(p.watchers, w)
	go func() {
		cause := errors.New("closed by the server")
		for response := range responses {
			if err := response.Err(); err != nil {
				cause = err
			}
			p.mutex.Lock()
			for _, event := range response.Events {
				w.record(event.Kv.ModRevision)
			}
			p.mutex.Unlock()
		}
		countFailure("watch", cause)
		p.mutex.Lock()
		w.closed = true
		p.mutex.Unlock()
	}()
}

func (w *watcher) record(revision int64) {
	w.received[revision] = true
	if revision <= w.newest {
		w.duplicated++
	} else {
		w.newest = revision
	}
}

func (p *watchedPrefix) delivered() bool {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	for _, w := range p.watchers {
		if !w.closed && w.newest < p.newest {
			return false
		}
	}
	return true
}

// awaitWatchers returns how long the watchers took to receive the last write.
func awaitWatchers(prefixes ...*watchedPrefix) time.Duration {
	start := time.Now()
	for _, p := range prefixes {
		for !p.delivered() && time.Since(start) < deliveryTimeout {
			time.Sleep(time.Millisecond)
		}
	}
	return time.Since(start)
}

func auditWatchers(result figures, prefixes ...*watchedPrefix) {
	var events, missed, duplicated int
	for _, p := range prefixes {
		p.mutex.Lock()
		for _, w := range p.watchers {
			events += len(w.received)
			duplicated += w.duplicated
			for _, revision := range p.written {
				if !w.received[revision] {
					missed++
				}
			}
		}
		p.mutex.Unlock()
	}
	result["events"] = float64(events)
	result["missed"] = float64(missed)
	result["duplicated"] = float64(duplicated)
}
