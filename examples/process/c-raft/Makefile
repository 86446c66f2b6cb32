# The library and a parser of JSON, as Debian packages them: libraft-dev, libjansson-dev.
PACKAGES := raft jansson

# What the node calls the library in reports.
VERSION := $(shell pkg-config --modversion raft 2>&1)

CFLAGS := -std=gnu11 -O2 -g -Wall -Wextra -Werror -Wno-missing-field-initializers -Wno-cast-function-type
CFLAGS += $(shell pkg-config --cflags $(PACKAGES) 2>&1) -DLIBRARY='"$(VERSION)"'
LDLIBS := $(shell pkg-config --libs $(PACKAGES) 2>&1)

ifeq ($(shell pkg-config --exists $(PACKAGES) && echo found),found)

judge: node
	go run ../../../cmd/raftcheck run -known -- ./node

node: node.c io.c fsm.c disk.c codec.c known.c node.h Makefile
	$(CC) $(CFLAGS) -o $@ $(filter %.c,$^) $(LDLIBS)

else

judge node:
	@echo "skipped: pkg-config does not find all of $(PACKAGES) (Debian: libraft-dev, libjansson-dev)"

endif

clean:
	rm -f node

.PHONY: judge clean
