package raftiface

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"hash/crc32"
	"reflect"
	"sync/atomic"
)

// EncodeCommand returns the bytes of a command, for a library whose log holds nothing else. It panics if the command
// is not from raftcheck and has a type that is not registered with encoding/gob.
func EncodeCommand(command any) []byte {
	var data bytes.Buffer
	if err := gob.NewEncoder(&data).Encode(&command); err != nil {
		panic(fmt.Sprintf("raftiface: encode a command of type %T: %v", command, err))
	}
	if data.Len() <= maxRecentBytes && isImmutable(reflect.ValueOf(command)) {
		slotOf(data.Bytes()).Store(&encodedCommand{data: data.String(), command: command})
	}
	return data.Bytes()
}

// DecodeCommand is the inverse of [EncodeCommand]. It panics for other data, which fails the run.
func DecodeCommand(data []byte) (command any) {
	if known := slotOf(data).Load(); known != nil && known.data == string(data) {
		return known.command
	}
	if err := gob.NewDecoder(bytes.NewReader(data)).Decode(&command); err != nil {
		panic(fmt.Sprintf("raftiface: decode a command of %d bytes: %v", len(data), err))
	}
	return command
}

type encodedCommand struct {
	data    string
	command any
}

// recentCommands spares most calls of DecodeCommand a new decoder, which costs more than a library spends on an entry.
var recentCommands [8192]atomic.Pointer[encodedCommand]

const maxRecentBytes = 1024

func slotOf(data []byte) *atomic.Pointer[encodedCommand] {
	return &recentCommands[crc32.ChecksumIEEE(data)%uint32(len(recentCommands))]
}

// isImmutable reports whether replicas can share a value, and would decode an equal one.
func isImmutable(v reflect.Value) bool {
	if v.Kind() != reflect.Struct {
		return v.Kind() == reflect.String || v.CanInt()
	}
	for i := range v.NumField() {
		if !v.Field(i).CanInterface() || !isImmutable(v.Field(i)) {
			return false
		}
	}
	return true
}
