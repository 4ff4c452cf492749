package main

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strconv"

	"go.etcd.io/etcd/etcdserver/api/v3lock/v3lockpb"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
)

// Each operation in the protocol of this process.

type object = map[string]any

func put(key string, value []byte) request {
	if usesEtcd() {
		call := &pb.PutRequest{Key: []byte(key), Value: value}
		return etcdRequest("/etcdserverpb.KV/Put", "kv/put", call)
	}
	return request{"PUT", "/v1/kv/" + key, value}
}

func get(key string) request {
	if usesEtcd() {
		return etcdRequest("/etcdserverpb.KV/Range", "kv/range", &pb.RangeRequest{Key: []byte(key)})
	}
	return request{"GET", "/v1/kv/" + key, nil}
}

// list reads a prefix that ends with a slash: all of it over etcd's API, and the largest page
// over /v1.
func list(prefix, cursor string) request {
	if usesEtcd() {
		call := &pb.RangeRequest{Key: []byte(prefix), RangeEnd: []byte(prefix[:len(prefix)-1] + "0")}
		return etcdRequest("/etcdserverpb.KV/Range", "kv/range", call)
	}
	query := url.Values{"prefix": {prefix}, "limit": {"10000"}, "max_bytes": {"8388608"}}
	if cursor != "" {
		query.Set("cursor", cursor)
	}
	return request{"GET", "/v1/kv?" + query.Encode(), nil}
}

func transaction(prefix string, puts int) request {
	var steps []object
	var operations []*pb.RequestOp
	for number := 0; number < puts; number++ {
		key := fmt.Sprint(prefix, number)
		call := &pb.PutRequest{Key: []byte(key), Value: []byte("v")}
		operations = append(operations, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: call}})
		if usesEtcd() {
			steps = append(steps, object{"request_put": call})
		} else {
			steps = append(steps, object{"put": object{"key": key, "value": "v"}})
		}
	}
	switch *protocol {
	case "grpc":
		return etcdRequest("/etcdserverpb.KV/Txn", "", &pb.TxnRequest{Success: operations})
	case "json":
		return jsonRequest("/v3/kv/txn", object{"success": steps})
	}
	return jsonRequest("/v1/txn", object{"success": steps})
}

// watch creates `count` watches on one stream of etcd's API, and one over /v1.
func watch(key string, count int) request {
	create := &pb.WatchCreateRequest{Key: []byte(key)}
	var one request
	switch *protocol {
	case "grpc":
		call := &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}
		one = etcdRequest("/etcdserverpb.Watch/Watch", "", call)
	case "json":
		one = jsonRequest("/v3/watch", object{"create_request": create})
	default:
		return request{"GET", "/v1/watch?key=" + key, nil}
	}
	all := request{one.method, one.path, nil}
	for ; count > 0; count-- {
		all.body = append(all.body, one.body...)
	}
	return all
}

func (c *client) login(user, password string) (string, error) {
	r := jsonRequest("/v1/login", object{"user": user, "password": password})
	if usesEtcd() {
		call := &pb.AuthenticateRequest{Name: user, Password: password}
		r = etcdRequest("/etcdserverpb.Auth/Authenticate", "auth/authenticate", call)
	}
	var response pb.AuthenticateResponse
	err := c.call(r, &response, &struct{ Token *string }{&response.Token})
	return response.Token, err
}

func (c *client) grant() (int64, error) {
	r := jsonRequest("/v1/leases", object{"ttl": "600s"})
	if usesEtcd() {
		r = etcdRequest("/etcdserverpb.Lease/LeaseGrant", "lease/grant", &pb.LeaseGrantRequest{TTL: 600})
	}
	var binary pb.LeaseGrantResponse
	var text struct{ ID, Lease json.Number }
	if err := c.call(r, &binary, &text); err != nil || *protocol == "grpc" {
		return binary.ID, err
	}
	return strconv.ParseInt(string(text.ID+text.Lease), 10, 64)
}

func renew(lease int64) request {
	if usesEtcd() {
		call := &pb.LeaseKeepAliveRequest{ID: lease}
		return etcdRequest("/etcdserverpb.Lease/LeaseKeepAlive", "lease/keepalive", call)
	}
	return request{"POST", fmt.Sprintf("/v1/leases/%d/renew", lease), nil}
}

// lock waits for a lock, and returns the request that releases it.
func (c *client) lock(name string) (request, error) {
	if !usesEtcd() {
		path := "/v1/locks/" + url.PathEscape(name)
		var held struct{ Token int64 }
		err := c.call(jsonRequest(path, object{"ttl": "60s", "wait": "60s"}), nil, &held)
		return request{"DELETE", fmt.Sprint(path, "?token=", held.Token), nil}, err
	}
	var held v3lockpb.LockResponse
	r := etcdRequest("/v3lockpb.Lock/Lock", "lock/lock", &v3lockpb.LockRequest{Name: []byte(name)})
	err := c.call(r, &held, &struct{ Key *[]byte }{&held.Key})
	return etcdRequest("/v3lockpb.Lock/Unlock", "lock/unlock", &v3lockpb.UnlockRequest{Key: held.Key}), err
}
