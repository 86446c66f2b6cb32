package raftiface

import (
	"encoding/gob"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDecodedCommandsShareNothing(t *testing.T) {
	type partlyHidden struct{ Shown, hidden int }
	gob.Register(partlyHidden{})
	require.Equal(t, "set", DecodeCommand(EncodeCommand("set")))
	require.Equal(t, partlyHidden{Shown: 1}, DecodeCommand(EncodeCommand(partlyHidden{Shown: 1, hidden: 2})))

	data := EncodeCommand([]byte("set"))
	DecodeCommand(data).([]byte)[0] = 'g'
	require.Equal(t, []byte("set"), DecodeCommand(data))
	require.Panics(t, func() { DecodeCommand(data[:len(data)-1]) })
}

func TestCommandThatIsNotRegistered(t *testing.T) {
	require.PanicsWithValue(t,
		"raftiface: encode a command of type raftiface.EntryID: "+
			"gob: type not registered for interface: raftiface.EntryID",
		func() { EncodeCommand(EntryID{}) })
}
