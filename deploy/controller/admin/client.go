package admin

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"time"

	"github.com/rondokv/rondo/deploy/controller/decide"
)

// Port is the admin port of the chart's pods.
const Port = "18379"

const maxReplyBytes = 16 << 20

// Client calls the pods of one StatefulSet. It reads its files for each request, because Secrets change.
type Client struct {
	Set          string
	Domain       string // of the pods' DNS names
	Port         string
	PasswordFile string
	CAFile       string // empty: no TLS
	// CertFile and KeyFile are a certificate for nodes that demand one; empty: none.
	CertFile, KeyFile string

	DialTimeout    time.Duration
	RequestTimeout time.Duration // includes the dial
}

// call posts request, or gets the path if request is nil. It connects to the pod's IP address, because DNS can be stale.
func (c Client) call(ctx context.Context, pod decide.Pod, path string, request, reply any) error {
	ctx, cancel := context.WithTimeout(ctx, c.RequestTimeout)
	defer cancel()
	target := url.URL{Scheme: "http", Host: net.JoinHostPort(pod.IP, c.Port), Path: path}
	config, err := c.tlsConfig(pod)
	if err != nil {
		return err
	}
	if config != nil {
		target.Scheme = "https"
	}
	r, err := c.newRequest(ctx, target.String(), request)
	if err != nil {
		return err
	}
	// A transport follows no redirect, so the password reaches only this pod.
	transport := &http.Transport{DialContext: (&net.Dialer{Timeout: c.DialTimeout}).DialContext, TLSClientConfig: config, DisableKeepAlives: true}
	response, err := transport.RoundTrip(r)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxReplyBytes))
	if err != nil {
		return err
	}
	switch response.StatusCode {
	case http.StatusOK:
		return json.Unmarshal(body, reply)
	case http.StatusForbidden, http.StatusTooManyRequests:
		return decide.ErrLogin
	}
	return fmt.Errorf("%s: %.300s", response.Status, bytes.TrimSpace(body))
}

func (c Client) newRequest(ctx context.Context, target string, request any) (*http.Request, error) {
	if request == nil {
		return http.NewRequestWithContext(ctx, http.MethodGet, target, nil)
	}
	body, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}
	password, err := os.ReadFile(c.PasswordFile)
	if err != nil {
		return nil, err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, target, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Rondo-Admin", "1")
	r.Header.Set("Content-Type", "application/json")
	r.SetBasicAuth("default", string(password)) // unlike a bearer token, this can carry a password that ends with a newline
	return r, nil
}

// tlsConfig returns nil if TLS is off.
func (c Client) tlsConfig(pod decide.Pod) (*tls.Config, error) {
	if c.CAFile == "" {
		return nil, nil
	}
	pem, err := os.ReadFile(c.CAFile)
	if err != nil {
		return nil, err
	}
	config := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: decide.PodName(c.Set, pod.Ordinal) + "." + c.Domain}
	if !config.RootCAs.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("%s holds no certificate in PEM", c.CAFile)
	}
	if c.CertFile != "" {
		pair, err := tls.LoadX509KeyPair(c.CertFile, c.KeyFile)
		if err != nil {
			return nil, err
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}
