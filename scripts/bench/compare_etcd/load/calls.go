package main

import (
	"context"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/mvcc/mvccpb"
)

const (
	warmUp          = 500 * time.Millisecond
	guardedWatchers = 3
)

// closedLoop has each caller send its next request when the last one returns. "requests"
// includes the warm-up, as does the CPU time that the driver divides by it.
func closedLoop(name string, request func(context.Context, *clientv3.Client, int) error) figures {
	clients := connectMany(*connections)
	var measured latencies
	var succeeded atomic.Int64
	start := time.Now().Add(warmUp)
	end := start.Add(*duration)
	inParallel(*callers, func(caller int) {
		client := clients[caller%len(clients)]
		send := func(ctx context.Context) error { return request(ctx, client, caller) }
		for sent := time.Now(); sent.Before(end); sent = time.Now() {
			if !call(name, send) {
				continue
			}
			succeeded.Add(1)
			if now := time.Now(); now.After(start) {
				measured.add(now.Sub(sent))
			}
		}
	})
	elapsed := time.Since(start).Seconds()
	result := measured.figures()
	result["seconds"] = elapsed
	result["rate"] = float64(len(measured.samples)) / elapsed
	result["requests"] = float64(succeeded.Load())
	return result
}

func puts() figures {
	client := connect()
	_, before := count(client, dataKey(0))
	result := closedLoop("put", func(ctx context.Context, client *clientv3.Client, _ int) error {
		_, err := client.Put(ctx, randomKey(), randomValue(*valueSize))
		return err
	})
	_, after := count(client, dataKey(0))
	// A failed put may have been committed.
	if extra := after - before - int64(result["requests"]); extra < 0 || extra > failedCalls.Load() {
		fatal("%.0f puts were acknowledged, but the revision grew by %d", result["requests"], after-before)
	}
	return result
}

func gets() figures {
	return closedLoop("get", func(ctx context.Context, client *clientv3.Client, _ int) error {
		key := randomKey()
		response, err := client.Get(ctx, key)
		if err == nil {
			requireValue(key, response.Kvs)
		}
		return err
	})
}

func readOnlyTransactions() figures {
	return closedLoop("transaction", func(ctx context.Context, client *clientv3.Client, _ int) error {
		key := randomKey()
		exists := clientv3.Compare(clientv3.Version(key), ">", 0)
		response, err := client.Txn(ctx).If(exists).Then(clientv3.OpGet(key)).Commit()
		if err != nil {
			return err
		}
		if !response.Succeeded || len(response.Responses) != 1 {
			fatal("a transaction did not find %s", key)
		}
		requireValue(key, response.Responses[0].GetResponseRange().Kvs)
		return nil
	})
}

func requireValue(key string, found []*mvccpb.KeyValue) {
	if len(found) != 1 || string(found[0].Key) != key || len(found[0].Value) != *valueSize {
		fatal("a read of %s did not return that key with %d bytes", key, *valueSize)
	}
}

// guardedPuts gives each caller its own keys, so no comparison should fail.
func guardedPuts() figures {
	watched := &watchedPrefix{prefix: *prefix}
	_, revision := count(connect(), *prefix)
	for _, client := range connectMany(guardedWatchers) {
		watched.watch(client, revision+1)
	}
	share := (*keys + *callers - 1) / *callers
	objects := make([]object, share**callers)
	for i := range objects {
		objects[i].key = dataKey(i)
		objects[i].size, objects[i].watched = *valueSize, watched
	}
	written := make([]int, *callers)
	result := closedLoop("guarded put", func(ctx context.Context, client *clientv3.Client, caller int) error {
		written[caller]++
		return objects[caller*share+written[caller]%share].update(ctx, client)
	})
	// A system must not gain by postponing its events.
	lag := awaitWatchers(watched).Seconds()
	result["rate"] *= result["seconds"] / (result["seconds"] + lag)
	auditWatchers(result, watched)
	return result
}
