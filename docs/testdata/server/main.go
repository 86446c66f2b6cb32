// This is a single server that keeps its keys in memory. It needs only Go 1.22.
package main

import (
	"io"
	"log"
	"net/http"
	"os"
	"sync"
)

func main() {
	var keys sync.Map
	http.HandleFunc("PUT /{key}", func(w http.ResponseWriter, r *http.Request) {
		value, err := io.ReadAll(r.Body)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		keys.Store(r.PathValue("key"), value)
	})
	http.HandleFunc("GET /{key}", func(w http.ResponseWriter, r *http.Request) {
		if value, ok := keys.Load(r.PathValue("key")); ok {
			w.Write(value.([]byte))
		}
	})
	log.Fatal(http.ListenAndServe(os.Args[1]+":8000", nil))
}
