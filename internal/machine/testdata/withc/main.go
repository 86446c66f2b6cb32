// Withc writes a file and opens a socket in C, where a simulated machine does not see it.
package main

/*
#include <stdio.h>
#include <sys/socket.h>
static void save() { FILE *f = fopen("log", "w"); fputs("by C", f); fclose(f); }
static int open_socket() { return socket(AF_INET, SOCK_STREAM, 0); }
*/
import "C"

import (
	"fmt"
	"time"
)

func main() {
	C.save()
	fmt.Println(C.open_socket())
	time.Sleep(time.Hour)
}
