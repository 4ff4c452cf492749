package main

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
)

// eventChecker verifies that one watch, which only etcd's client resumes, delivers every version
// of every writer's key once and in order.
type eventChecker struct {
	pauses pauseMeter

	mutex    sync.Mutex
	revision int64
	versions map[string]int64
}

// watchWrites must be called before the first write.
func watchWrites(client *clientv3.Client) *eventChecker {
	checker := &eventChecker{versions: map[string]int64{}}
	// Kubernetes requires a leader for its watches, which gives the server a reason to cancel them.
	ctx := clientv3.WithRequireLeader(context.Background())
	responses := client.Watch(ctx, writePrefix, clientv3.WithPrefix())
	go func() {
		var err error
		last := time.Now()
		for response := range responses {
			err = response.Err()
			checker.pauses.record(last)
			last = time.Now()
			for _, event := range response.Events {
				checker.check(string(event.Kv.Key), event.Kv.Version, event.Kv.ModRevision)
			}
		}
		must(fmt.Errorf("the watch ended: %v", err), "watch the writes")
	}()
	return checker
}

func (e *eventChecker) check(key string, version, revision int64) {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	if version != e.versions[key]+1 || revision <= e.revision {
		results.violation(lostEvent, 1, "%s: version %d after %d, revision %d after %d",
			key, version, e.versions[key], revision, e.revision)
	}
	e.versions[key], e.revision = version, revision
	results.events.Add(1)
}

// awaitVersions waits until the watch has delivered these versions of the keys.
func (e *eventChecker) awaitVersions(versions map[string]int64) {
	if err := eventually(func() error {
		e.mutex.Lock()
		defer e.mutex.Unlock()
		for key, version := range versions {
			if e.versions[key] < version {
				return fmt.Errorf("%s: the watch is at version %d of %d", key, e.versions[key], version)
			}
		}
		return nil
	}); err != nil {
		results.violation(lostEvent, 1, "%v", err)
	}
}

// longPoller polls a key that changes only between handovers, so a poll is pending during each.
type longPoller struct {
	cluster  *cluster
	path     string
	revision atomic.Int64
}

func startLongPoller(c *cluster, key string, client *httpClient) *longPoller {
	p := &longPoller{cluster: c, path: "/v1/kv/" + key}
	p.change()
	go func() {
		for {
			var item struct {
				Revision int64 `json:"mod_revision"`
			}
			path := fmt.Sprintf("%s?after=%d&wait=%v", p.path, p.revision.Load(), requestTimeout/2)
			if err := client.call("GET", path, nil, &item); err == nil {
				if item.Revision <= p.revision.Swap(item.Revision) {
					results.violation(lostEvent, 1, "%s returned revision %d", path, item.Revision)
				}
			} else if !hasStatus(err, http.StatusNotModified) {
				results.violation(failedRequest, 1, "%v", err)
				time.Sleep(failureBackoff)
			}
		}
	}()
	return p
}

func (p *longPoller) change() (revision int64) {
	var response struct{ Revision int64 }
	must(p.cluster.httpClient(p.cluster.vip).call("PUT", p.path, 1, &response), "wake a long poll")
	return response.Revision
}

// verify changes the key, and waits until a poll returns the change.
func (p *longPoller) verify() {
	revision := p.change()
	if err := eventually(func() error {
		if p.revision.Load() != revision {
			return fmt.Errorf("no poll of %s returns revision %d", p.path, revision)
		}
		return nil
	}); err != nil {
		results.violation(lostEvent, 1, "%v", err)
	}
}
