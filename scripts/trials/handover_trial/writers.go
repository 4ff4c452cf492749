package main

import (
	"context"
	"fmt"
	"math/rand"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const (
	writePrefix = "app/writes/"
	// Shorter than any handover, so that each writer sends a request during each one.
	writeInterval = 10 * time.Millisecond
)

// writeFunction stores a sequence number in a key that nobody else writes. The key's version
// therefore counts how many of its writes were applied.
type writeFunction func(key string, sequence int64) error

func etcdPut(client *clientv3.Client) writeFunction {
	return func(key string, sequence int64) error {
		ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
		defer cancel()
		_, err := client.Put(ctx, key, fmt.Sprint(sequence))
		return err
	}
}

// etcdTransaction writes in both branches, and takes the first only if it is applied again.
func etcdTransaction(client *clientv3.Client) writeFunction {
	return func(key string, sequence int64) error {
		ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
		defer cancel()
		value := fmt.Sprint(sequence)
		put, isStored := clientv3.OpPut(key, value), clientv3.Compare(clientv3.Value(key), "=", value)
		response, err := client.Txn(ctx).If(isStored).Then(put).Else(put).Commit()
		if err == nil && response.Succeeded {
			return fmt.Errorf("transaction %d found its own write", sequence)
		}
		return err
	}
}

func httpPut(client *httpClient) writeFunction {
	return func(key string, sequence int64) error {
		return client.call("PUT", "/v1/kv/"+key, sequence, nil)
	}
}

type writer struct {
	key                  string
	acknowledged, failed atomic.Int64
}

// writerGroup runs writers that share a pause measurement.
type writerGroup struct {
	// Set for clients of a node that crashes.
	mayFail bool
	pauses  pauseMeter
	// Nil while pauses are only measured.
	limit atomic.Pointer[pauseLimit]
	// The pauses without what the limit excludes, while there is a limit.
	netPauses pauseMeter

	writers    []*writer
	isStopping atomic.Bool
	running    sync.WaitGroup
}

var writerCount atomic.Int64

// add starts a writer that idles for a random time, `interval` on average, between its writes.
func (g *writerGroup) add(name string, interval time.Duration, write writeFunction) {
	w := &writer{key: fmt.Sprint(writePrefix, name, "-", writerCount.Add(1))}
	g.writers = append(g.writers, w)
	g.running.Add(1)
	go func() {
		defer g.running.Done()
		// A pause lasts from the first attempt to the next acknowledgement, across failures.
		began := time.Now()
		for sequence := int64(1); !g.isStopping.Load(); sequence++ {
			if err := write(w.key, sequence); err != nil {
				if w.failed.Add(1); !g.mayFail {
					results.violation(failedWrite, 1, "%s: %v", w.key, err)
				} else {
					exemptions.record(writeAtCrashedVIP, 1, 0)
				}
				time.Sleep(failureBackoff)
				continue
			}
			g.pauses.record(began)
			g.checkPause(w, began)
			w.acknowledged.Add(1)
			results.writes.Add(1)
			time.Sleep(time.Duration(rand.Int63n(int64(2 * interval))))
			began = time.Now()
		}
	}()
}

// pauseLimit is the longest that a write may take, not counting disk stalls or a late login.
type pauseLimit struct {
	longest time.Duration
	disk    *diskMonitor
	logins  *loginMonitor
}

func (g *writerGroup) checkPause(w *writer, began time.Time) {
	pause, limit := time.Since(began), g.limit.Load()
	if limit == nil {
		return
	}
	// The two can overlap, so only the longer one is excluded.
	excluded, cause := limit.disk.stalledSince(began), pauseInDiskStall
	if login := limit.logins.lateLoginSince(began); login > excluded {
		excluded, cause = login, pauseInLateLogin
	}
	g.netPauses.record(began.Add(excluded))
	if net := pause - excluded; net > *maxPause && net <= limit.longest {
		exemptions.useInRound(pauseWithStuckClients)
	}
	if pause <= limit.longest {
		return
	}
	text := fmt.Sprintf("%s waited %d ms, of which %d ms count as %s", w.key,
		pause.Milliseconds(), excluded.Milliseconds(), cause)
	if pause-excluded > limit.longest {
		results.violation(longPause, 1, "%s", text)
	} else {
		exemptions.useInRound(cause)
		printWithTime("%s", text)
	}
}

// awaitProgress returns when every writer has completed a write that began after this call.
func (g *writerGroup) awaitProgress() {
	targets := make([]int64, len(g.writers))
	for i, w := range g.writers {
		targets[i] = w.acknowledged.Load() + 2
	}
	must(eventually(func() error {
		for i, w := range g.writers {
			if w.acknowledged.Load() < targets[i] {
				return fmt.Errorf("no write of %s is acknowledged", w.key)
			}
		}
		return nil
	}), "wait for the writers")
}

// stopAndVerify compares each key's version with the outcomes that its writer saw.
func (g *writerGroup) stopAndVerify(c *cluster, watch *eventChecker) {
	g.isStopping.Store(true)
	g.running.Wait()
	client := c.keepAliveClient(c.vip)
	defer client.close()
	versions := map[string]int64{}
	for _, w := range g.writers {
		var stored struct{ Version int64 }
		must(client.call("GET", "/v1/kv/"+w.key, nil, &stored), "read a writer's key")
		versions[w.key] = stored.Version
		acknowledged := w.acknowledged.Load()
		if lost := acknowledged - stored.Version; lost > 0 {
			results.violation(lostWrite, lost, "%s has only version %d", w.key, stored.Version)
		}
		if excess := stored.Version - acknowledged - w.failed.Load(); excess > 0 {
			results.violation(doubledWrite, excess, "%s has more versions than writes", w.key)
		}
	}
	watch.awaitVersions(versions)
}
