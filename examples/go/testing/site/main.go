// A web server that writes and reads one key, and prints its address at startup. Usage: site ENDPOINT SECRET
package main

import (
	"fmt"
	"log"
	"net"
	"net/http"
	"os"

	"example.com/tidemark"
)

func main() {
	db, err := tidemark.New(tidemark.Config{Endpoints: []string{os.Args[1]}})
	if err != nil {
		log.Fatal(err)
	}
	theme := func(w http.ResponseWriter, r *http.Request) {
		var err error
		value := r.URL.Query().Get("value")
		if r.Method == http.MethodPost {
			_, err = db.Put(r.Context(), "theme", value, 0)
		} else {
			_, err = db.Get(r.Context(), "theme", &value)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		fmt.Fprint(w, value)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(listener.Addr())
	log.Fatal(http.Serve(listener, tidemark.Middleware(http.HandlerFunc(theme), os.Args[2])))
}
