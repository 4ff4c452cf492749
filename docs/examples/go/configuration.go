package main

import (
	"context"
	"fmt"

	"go.etcd.io/etcd/clientv3"
)

// configuration loads configuration and follows its changes.
func configuration(ctx context.Context, client *clientv3.Client) error {
	if _, err := client.Put(ctx, "app/config/color", "blue"); err != nil {
		return err
	}
	loaded, err := client.Get(ctx, "app/config/", clientv3.WithPrefix())
	if err != nil {
		return err
	}
	for _, item := range loaded.Kvs {
		fmt.Printf("loaded %s=%s\n", item.Key, item.Value)
	}
	if _, err := client.Put(ctx, "app/config/color", "green"); err != nil {
		return err
	}

	// Starting right after the revision of the read misses no change, not even the one above.
	next := clientv3.WithRev(loaded.Header.Revision + 1)
	// A service would range over this channel.
	changes := <-client.Watch(ctx, "app/config/", clientv3.WithPrefix(), next)
	for _, event := range changes.Events {
		fmt.Printf("changed %s=%s\n", event.Kv.Key, event.Kv.Value)
	}
	return changes.Err()
}
