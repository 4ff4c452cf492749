// Examples on etcd's Go client. Usage: example configuration|lock|discovery
//
// The import paths are those of etcd 3.4, which Debian ships. From 3.5, the client is
// go.etcd.io/etcd/client/v3 and transport is go.etcd.io/etcd/client/pkg/v3/transport.
package main

import (
	"context"
	"log"
	"os"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/pkg/transport"
)

func connect() (*clientv3.Client, error) {
	tls, err := transport.TLSInfo{TrustedCAFile: os.Getenv("QUOIN_CACERT")}.ClientConfig()
	if err != nil {
		return nil, err
	}
	password, err := os.ReadFile(os.Getenv("QUOIN_PASSWORD_FILE"))
	if err != nil {
		return nil, err
	}
	return clientv3.New(clientv3.Config{
		Endpoints:   strings.Split(os.Getenv("QUOIN_ENDPOINTS"), ","),
		TLS:         tls,
		Username:    os.Getenv("QUOIN_USER"),
		Password:    strings.TrimRight(string(password), "\n"),
		DialTimeout: 10 * time.Second,
	})
}

func main() {
	examples := map[string]func(context.Context, *clientv3.Client) error{
		"configuration": configuration, "lock": lock, "discovery": discovery,
	}
	if len(os.Args) != 2 || examples[os.Args[1]] == nil {
		log.Fatal("usage: example configuration|lock|discovery")
	}
	client, err := connect()
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := examples[os.Args[1]](ctx, client); err != nil {
		log.Fatal(err)
	}
}
