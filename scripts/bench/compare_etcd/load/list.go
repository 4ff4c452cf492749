package main

import (
	"context"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const (
	probeInterval = 10 * time.Millisecond
	// A list is abandoned after this many failures of one page.
	pageAttempts = 20
)

// list reads from..<end as Kubernetes does: all pages at the revision of the first, each from the
// last key plus a zero byte. It reports whether it reached the end.
func list(client *clientv3.Client, from, end string, page, wantKeys, wantBytes int) bool {
	var revision int64
	var last string
	var seenKeys, seenBytes int
	for more := true; more; from = last + "\x00" {
		var response *clientv3.GetResponse
		read := func(ctx context.Context) (err error) {
			response, err = client.Get(ctx, from, clientv3.WithRange(end),
				clientv3.WithLimit(int64(page)), clientv3.WithRev(revision))
			return err
		}
		deadline := time.Now().Add(callTimeout)
		for attempt := 1; !call("list", read); attempt++ {
			if attempt == pageAttempts || time.Now().After(deadline) {
				return false
			}
		}
		if revision == 0 {
			revision = response.Header.Revision
		}
		if int(response.Count) != wantKeys-seenKeys || len(response.Kvs) == 0 {
			fatal("a page counts %d remaining keys, not %d", response.Count, wantKeys-seenKeys)
		}
		for _, pair := range response.Kvs {
			if string(pair.Key) <= last || pair.ModRevision > revision {
				fatal("%s is out of order, or newer than the list's revision", pair.Key)
			}
			last = string(pair.Key)
			seenBytes += len(pair.Value)
		}
		seenKeys += len(response.Kvs)
		more = response.More
	}
	if seenKeys != wantKeys || seenBytes != wantBytes {
		fatal("a list returned %d keys and %d bytes, not %d and %d", seenKeys, seenBytes, wantKeys, wantBytes)
	}
	return true
}

// lists has each caller list the data set at least once. Only complete lists count.
func lists() figures {
	clients := connectMany(*connections)
	var completed atomic.Int64
	var finished atomic.Bool
	var probes latencies
	var prober group
	if *probe {
		prober.start(func() {
			for ; !finished.Load(); time.Sleep(probeInterval) {
				probeOnce(clients[0], &probes)
			}
		})
	}
	start := time.Now()
	inParallel(*callers, func(caller int) {
		client := clients[caller%len(clients)]
		for again := true; again; again = time.Since(start) < *duration {
			if list(client, dataKey(0), dataKey(*keys), *pageSize, *keys, *keys**valueSize) {
				completed.Add(1)
			}
		}
	})
	elapsed := time.Since(start).Seconds()
	finished.Store(true)
	prober.Wait()
	result := probes.figures()
	result["seconds"] = elapsed
	result["requests"] = float64(completed.Load())
	result["rate"] = result["requests"] * float64(*keys) / elapsed
	return result
}

func probeOnce(client *clientv3.Client, measured *latencies) {
	key, sent := randomKey(), time.Now()
	call("get beside a list", func(ctx context.Context) error {
		response, err := client.Get(ctx, key)
		if err == nil {
			measured.add(time.Since(sent))
			requireValue(key, response.Kvs)
		}
		return err
	})
}
