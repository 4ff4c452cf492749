package main

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
)

const (
	// Shorter than a short run, so that locks survive only if their renewals do.
	lockTTL = 10 * time.Second
	// One holder and three waiters.
	queueLength = 4
)

// lockFunction blocks until it has the lock. `release` fails if the lock was lost meanwhile.
type lockFunction func(name string) (release func() error, err error)

func etcdLock(client *clientv3.Client) lockFunction {
	return func(name string) (func() error, error) {
		session, err := concurrency.NewSession(client, concurrency.WithTTL(int(lockTTL.Seconds())))
		if err != nil {
			return nil, err
		}
		mutex := concurrency.NewMutex(session, name)
		release := func() error {
			defer session.Close()
			select {
			case <-session.Done():
				return fmt.Errorf("session %x has ended", session.Lease())
			default:
			}
			ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
			defer cancel()
			remove := clientv3.OpDelete(mutex.Key())
			response, err := client.Txn(ctx).If(mutex.IsOwner()).Then(remove).Commit()
			if err == nil && !response.Succeeded {
				return fmt.Errorf("key %s is gone", mutex.Key())
			}
			return err
		}
		return release, mutex.Lock(context.Background())
	}
}

// jsonLock repeats its request only when a handover redirects it, as any HTTP library does.
func jsonLock(c *cluster) lockFunction {
	var requests atomic.Int64
	return func(name string) (func() error, error) {
		name = url.PathEscape(name)
		waiter := c.httpClient(c.vip)
		// A waiter keeps its position with an idempotency key and without one.
		if number := requests.Add(1); number%2 == 1 {
			waiter.withHeader("Idempotency-Key", fmt.Sprint(name, number))
		}
		waiter.timeout = time.Hour
		request := object{"ttl": lockTTL.String(), "wait": "1h"}
		var lock struct{ Token, Lease int64 }
		err := waiter.call("POST", "/v1/locks/"+name, request, &lock)
		for hasStatus(err, http.StatusTemporaryRedirect) {
			err = waiter.call("POST", err.(statusError).location, request, &lock)
		}
		if err != nil {
			return nil, err
		}
		stop := make(chan struct{})
		holder := c.httpClient(c.vip).withHeader("If-Lock", fmt.Sprint(name, "@", lock.Token))
		go renewLease(holder, lock.Lease, stop)
		return func() error {
			stop <- struct{}{}
			path := fmt.Sprintf("/v1/locks/%s?token=%d", name, lock.Token)
			return c.httpClient(c.vip).call("DELETE", path, nil, nil)
		}, nil
	}
}

// renewLease renews far more often than necessary, so that renewals coincide with handovers.
func renewLease(client *httpClient, lease int64, stop <-chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case <-time.After(100 * time.Millisecond):
		}
		if err := client.call("POST", fmt.Sprintf("/v1/leases/%d/renew", lease), nil, nil); err != nil {
			results.violation(failedRequest, 1, "%v", err)
		}
	}
}

// lockQueue is a held lock and its waiters.
type lockQueue struct {
	cluster *cluster
	name    string
	// The create revisions of the keys, which are the positions in the queue.
	positions map[int64]bool
	// Each contender sends its release function, or nil if its wait failed.
	grants   [queueLength]chan func() error
	released atomic.Int64
}

func formLockQueue(c *cluster, name string, lock lockFunction) *lockQueue {
	q := &lockQueue{cluster: c, name: name}
	for index := range q.grants {
		q.grants[index] = make(chan func() error, 1)
		go q.contend(index, lock)
		must(eventually(func() error {
			if q.positions = q.readPositions(); len(q.positions) <= index {
				return fmt.Errorf("contender %d is not queued", index)
			}
			return nil
		}), "queue for "+name)
	}
	return q
}

func (q *lockQueue) contend(index int, lock lockFunction) {
	release, err := lock(q.name)
	if err != nil {
		results.violation(failedRequest, 1, "%s: wait of contender %d: %v", q.name, index, err)
		release = nil
	} else if q.released.Load() < int64(index) {
		results.violation(lostLock, 1, "%s: contender %d has the lock too early", q.name, index)
	}
	q.grants[index] <- release
}

func (q *lockQueue) readPositions() map[int64]bool {
	var page struct {
		Items []struct {
			Revision int64 `json:"create_revision"`
		}
	}
	client := q.cluster.httpClient(q.cluster.vip)
	must(client.call("GET", "/v1/kv?prefix="+q.name+"/", nil, &page), "read a lock's queue")
	positions := map[int64]bool{}
	for _, item := range page.Items {
		positions[item.Revision] = true
	}
	return positions
}

// verify checks that nobody has left the queue since the last check.
func (q *lockQueue) verify() {
	current := q.readPositions()
	for position := range q.positions {
		if !current[position] {
			results.violation(lostPosition, 1, "%s: the key of revision %d is gone", q.name, position)
		}
	}
	q.positions = current
}

// releaseInOrder passes the lock through the whole queue.
func (q *lockQueue) releaseInOrder() {
	for index, grant := range q.grants {
		select {
		case release := <-grant:
			if q.released.Add(1); release == nil {
				continue
			}
			if err := release(); err != nil {
				results.violation(lostLock, 1, "%s: contender %d: %v", q.name, index, err)
			}
		case <-time.After(conditionTimeout):
			results.violation(lostPosition, 1, "%s: contender %d never gets the lock", q.name, index)
			return
		}
	}
}
