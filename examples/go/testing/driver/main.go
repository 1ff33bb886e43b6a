// tidemark_server.check_client runs this program to test the Go client (docs/any-language.md).
package main

import (
	"context"
	"encoding/json"
	"errors"
	"log"
	"os"
	"sync"
	"time"

	"example.com/tidemark"
)

type operation struct {
	ID                               int
	Op, Session, Key, Cookie, Secret string
	Value                            json.RawMessage
	Endpoints                        []string
	TimeoutMs                        time.Duration `json:"timeout_ms"`
}

var (
	db       *tidemark.Client
	secret   string
	sessions sync.Map
	printing sync.Mutex
)

func carryOut(o operation) (value any, err error) {
	stored, _ := sessions.LoadOrStore(o.Session, new(tidemark.Session))
	session := stored.(*tidemark.Session)
	ctx := tidemark.WithSession(context.Background(), session)
	switch o.Op {
	case "start":
		secret = o.Secret
		db, err = tidemark.New(tidemark.Config{Endpoints: o.Endpoints, Timeout: o.TimeoutMs * time.Millisecond})
		return []string{"cookie", "overlap"}, err
	case "get":
		if _, err = db.Get(ctx, o.Key, &value); errors.Is(err, tidemark.ErrNotFound) {
			return nil, nil
		}
	case "put":
		return db.Put(ctx, o.Key, o.Value, 0)
	case "create":
		return db.CompareAndSet(ctx, o.Key, "", o.Value, 0)
	case "add":
		results, err := db.Txn(ctx, tidemark.Op{"add", o.Key, 1})
		if err != nil {
			return nil, err
		}
		return results[0], nil
	case "sign":
		return session.Sign(secret), nil
	case "verify":
		sessions.Store(o.Session, tidemark.Verify(o.Cookie, secret))
	}
	return value, err
}

func serve(o operation) {
	value, err := carryOut(o)
	answer := map[string]any{"id": o.ID}
	switch {
	case err == nil:
		answer["value"] = value
	case errors.Is(err, tidemark.ErrUnknown):
		answer["error"] = "unknown"
	case errors.Is(err, tidemark.ErrLost):
		answer["error"] = "lost"
	default:
		answer["error"] = "failed"
	}
	printing.Lock()
	defer printing.Unlock()
	if err := json.NewEncoder(os.Stdout).Encode(answer); err != nil {
		log.Fatal(err)
	}
}

func main() {
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var o operation
		if err := input.Decode(&o); err != nil {
			log.Fatal(err)
		}
		go serve(o)
	}
}
