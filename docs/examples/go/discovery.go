package main

import (
	"context"
	"fmt"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
)

// discovery registers a service instance under a lease, and looks up the live instances.
func discovery(ctx context.Context, client *clientv3.Client) error {
	// The session renews its lease. If this process dies, it expires and the key is deleted.
	session, err := concurrency.NewSession(client, concurrency.WithTTL(10))
	if err != nil {
		return err
	}
	lease := clientv3.WithLease(session.Lease())
	if _, err := client.Put(ctx, "app/services/web/7", "10.0.0.7:80", lease); err != nil {
		return err
	}
	if err := printInstances(ctx, client); err != nil {
		return err
	}
	// Deregisters immediately at shutdown.
	if err := session.Close(); err != nil {
		return err
	}
	return printInstances(ctx, client)
}

func printInstances(ctx context.Context, client *clientv3.Client) error {
	found, err := client.Get(ctx, "app/services/web/", clientv3.WithPrefix())
	if err != nil {
		return err
	}
	fmt.Print("instances:")
	for _, item := range found.Kvs {
		fmt.Printf(" %s", item.Value)
	}
	if len(found.Kvs) == 0 {
		fmt.Print(" none")
	}
	fmt.Println()
	return nil
}
