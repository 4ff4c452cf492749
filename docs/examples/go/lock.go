package main

import (
	"context"
	"fmt"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
)

// lock takes a lock, and fences a write with it.
func lock(ctx context.Context, client *clientv3.Client) error {
	// The session renews its lease until it is closed.
	session, err := concurrency.NewSession(client, concurrency.WithTTL(10))
	if err != nil {
		return err
	}
	defer session.Close()
	mutex := concurrency.NewMutex(session, "app/locks/report")
	if err := mutex.Lock(ctx); err != nil {
		return err
	}

	// This process could be paused until its lease expires. The comparison makes such a late
	// write fail.
	fence := mutex.IsOwner()
	written, err := client.Txn(ctx).If(fence).Then(clientv3.OpPut("app/report", "done")).Commit()
	if err != nil {
		return err
	}
	if written.Succeeded {
		fmt.Println("wrote the report under the lock")
	}
	if err := mutex.Unlock(ctx); err != nil {
		return err
	}

	written, err = client.Txn(ctx).If(fence).Then(clientv3.OpPut("app/report", "late")).Commit()
	if err == nil && !written.Succeeded {
		fmt.Println("rejected a write after the release")
	}
	return err
}
