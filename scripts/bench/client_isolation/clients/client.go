package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"
)

// A client is one user's connection pool. Every protocol goes through net/http, because gRPC's own
// client would retry, and could not misbehave.
type client struct {
	http  *http.Client
	token string
}

func usesHTTP2() bool { return *protocol == "http2" || *protocol == "grpc" }
func usesEtcd() bool  { return *protocol == "json" || *protocol == "grpc" }

func dialer() *net.Dialer {
	return &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(*source)}, Timeout: time.Minute}
}

func newClient(token string) *client {
	return &client{token: token, http: &http.Client{Transport: &http.Transport{
		DialContext:         dialer().DialContext,
		TLSClientConfig:     &tls.Config{RootCAs: authority},
		ForceAttemptHTTP2:   usesHTTP2(),
		MaxIdleConnsPerHost: 1 << 16,
	}}}
}

// A request is ready to be sent any number of times.
type request struct {
	method, path string
	body         []byte
}

type message interface {
	Marshal() ([]byte, error)
	Unmarshal([]byte) error
}

// etcdRequest encodes a call for gRPC or for the JSON gateway.
func etcdRequest(method, gatewayPath string, call message) request {
	if *protocol == "json" {
		return jsonRequest("/v3/"+gatewayPath, call)
	}
	body, err := call.Marshal()
	must(err)
	prefix := binary.BigEndian.AppendUint32([]byte{0}, uint32(len(body)))
	return request{"POST", method, append(prefix, body...)}
}

func jsonRequest(path string, body any) request {
	text, err := json.Marshal(body)
	must(err)
	return request{"POST", path, text}
}

// open returns once the response's headers have arrived.
func (c *client) open(ctx context.Context, r request, body io.Reader) (*http.Response, error) {
	call, err := http.NewRequestWithContext(ctx, r.method, "https://"+*endpoint+r.path, body)
	must(err)
	call.ContentLength = int64(len(r.body))
	if *protocol == "grpc" {
		call.ContentLength = -1
		call.Header.Set("Content-Type", "application/grpc")
		call.Header.Set("TE", "trailers")
	}
	if c.token != "" {
		call.Header.Set("Authorization", "Bearer "+c.token)
	}
	response, err := c.http.Do(call)
	if err != nil {
		return nil, err
	}
	if err = grpcError(response.Header); err == nil && response.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(response.Body)
		err = fmt.Errorf("%s: %s", response.Status, bytes.TrimSpace(text))
	}
	if err != nil {
		response.Body.Close()
		return nil, fmt.Errorf("%s %s: %w", r.method, r.path, err)
	}
	return response, nil
}

func grpcError(fields http.Header) error {
	if status := fields.Get("Grpc-Status"); status != "" && status != "0" {
		return fmt.Errorf("gRPC status %s: %s", status, fields.Get("Grpc-Message"))
	}
	return nil
}

// copy sends a request, and returns the size of the response that it wrote to `output`.
func (c *client) copy(r request, output io.Writer) (int64, error) {
	ctx, cancel := context.WithTimeout(context.Background(), *timeout)
	defer cancel()
	response, err := c.open(ctx, r, bytes.NewReader(r.body))
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	size, err := io.Copy(output, response.Body)
	if err == nil {
		err = grpcError(response.Trailer)
	}
	return size, err
}

func (c *client) send(r request) error {
	_, err := c.copy(r, io.Discard)
	return err
}

// call decodes the response into `binary` over gRPC, and into `text` otherwise.
func (c *client) call(r request, binary message, text any) error {
	var response bytes.Buffer
	if _, err := c.copy(r, &response); err != nil {
		return err
	}
	if *protocol != "grpc" {
		return json.Unmarshal(response.Bytes(), text)
	}
	if response.Len() < 5 {
		return fmt.Errorf("%s: no message", r.path)
	}
	return binary.Unmarshal(response.Bytes()[5:])
}
