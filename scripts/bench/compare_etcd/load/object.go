package main

import (
	"context"
	"sync"

	"go.etcd.io/etcd/clientv3"
)

// object is a key that only this process writes.
type object struct {
	key     string
	size    int
	watched *watchedPrefix

	mutex    sync.Mutex
	revision int64
}

// update is Kubernetes' guarded write: put if the revision is unchanged, otherwise read and retry.
func (o *object) update(ctx context.Context, client *clientv3.Client) error {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	for {
		response, err := client.Txn(ctx).
			If(clientv3.Compare(clientv3.ModRevision(o.key), "=", o.revision)).
			Then(clientv3.OpPut(o.key, randomValue(o.size))).
			Else(clientv3.OpGet(o.key)).
			Commit()
		if err != nil {
			return err
		}
		if response.Succeeded {
			o.revision = response.Header.Revision
			o.watched.expect(o.revision)
			return nil
		}
		current := response.Responses[0].GetResponseRange().Kvs
		// Only a failed write that was committed anyway explains a newer revision.
		if len(current) != 1 || current[0].ModRevision <= o.revision || failedCalls.Load() == 0 {
			fatal("%s is no longer at revision %d, but has no other writer", o.key, o.revision)
		}
		o.revision = current[0].ModRevision
	}
}
