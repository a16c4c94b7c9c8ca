package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// refusingS3 returns the variables for an empty S3 server that answers one kind of request with an error.
func refusingS3(t *testing.T, refused, code string) []string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		kind := r.Method
		for _, listing := range []string{"list-type", "uploads"} {
			if r.URL.Query().Has(listing) {
				kind = listing
			}
		}
		switch kind {
		case refused:
			http.Error(w, "<Error><Code>"+code+"</Code></Error>", http.StatusForbidden)
		case http.MethodGet:
			http.Error(w, "<Error><Code>NoSuchKey</Code></Error>", http.StatusNotFound)
		case http.MethodDelete:
			w.WriteHeader(http.StatusNoContent)
		default:
			_, _ = io.WriteString(w, "<Result/>")
		}
	}))
	t.Cleanup(server.Close)
	return []string{"RONDO_BACKUP_ENDPOINT=" + server.URL, "RONDO_BACKUP_REGION=r", "RONDO_BACKUP_ACCESS_KEY=a", "RONDO_BACKUP_SECRET_KEY=s"}
}

func TestBadTierIsReportedAtTheStart(t *testing.T) {
	const bucket, denies = "s3://cold/x", ": the S3 server denies access"
	for _, c := range []struct{ location, refused, code, want string }{
		{bucket, "GET", "NoSuchBucket", "the bucket cold does not exist"},
		{bucket, "GET", "SignatureDoesNotMatch", "rejects the credentials"},
		{bucket, "GET", "AccessDenied", denies},
		{bucket, "PUT", "AccessDenied", "write the owner record" + denies},
		{bucket, "list-type", "AccessDenied", "list objects" + denies},
		{bucket, "uploads", "AccessDenied", "list unfinished uploads" + denies},
		{bucket, "DELETE", "AccessDenied", "delete an object" + denies},
		{location: t.TempDir() + "/absent", want: "the directory does not exist"},
	} {
		env, dir := refusingS3(t, c.refused, c.code), t.TempDir()
		for attempt := range 2 { // the second start must not take the mistake for an outage
			code, _, errs := command(t, env, "server", "--listen", "127.0.0.1:0", "--dir", dir, "--tier.location", c.location, "--tier.local-bytes", "1mb")
			if code != 1 || !strings.Contains(errs, "tier.location "+c.location) || !strings.Contains(errs, c.want) {
				t.Errorf("%+v, attempt %d: exit status %d, %s", c, attempt, code, errs)
			}
		}
	}
}
