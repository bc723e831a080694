package core

import (
	"maps"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/replica"
)

// reader decodes a changed record of one kind; rec is nil if nothing is left of it.
type reader = func(key state.Key, rec *crdt.Record) error

// makeReaders says which part owns each kind that nodes plan by.
func (c *Core) makeReaders() map[string]reader {
	readers := c.catalog.Readers()
	maps.Copy(readers, map[string]reader{
		state.Members: c.roster.ReadMember, state.Definitions: c.definitions.Read,
		state.Claims: c.storage.ReadClaim, state.Volumes: c.storage.ReadVolume,
		state.Services: c.services.ReadService, state.Endpoints: c.services.ReadEndpoints, state.EndpointSlices: c.services.ReadEndpoints,
		state.AddressPools:  c.services.ReadPool,
		state.Autoscalers:   c.scale.ReadAutoscaler,
		state.BackupTargets: c.backups.ReadTarget, state.VolumeSnapshots: c.backups.ReadSnapshot,
		state.Snapshots: c.snapshots.ReadSnapshot,

		// These are read from their records when they are needed.
		state.Tokens: nil, state.DataKeys: nil,
	})
	return readers
}

// plain reports whether nothing follows from a record but what pods find in their
// files and variables. It is not kept decoded, and there may be very many.
// Custom objects do not count, since their kinds come and go.
func (c *Core) plain(key state.Key) bool { return state.Builtin().Of(key).Reader == state.Anybody }

// loadRecords makes the replica, and has the parts read what it holds. Only what the replica asks for goes
// into the first Ready: the rest is no news.
func (c *Core) loadRecords(cfg *Config, load replica.Load) error {
	rep, out, err := replica.New(replica.Config{
		ID: cfg.Replica, Epoch: cfg.Epoch, Doubt: cfg.Doubt, Former: cfg.Former, Seed: cfg.Seed,
		AbsentAfter: cfg.AbsentAfter, FloorEvery: cfg.FloorEvery, Passive: cfg.Passive, Ablate: string(cfg.Ablate),
		Sparing:  cfg.Swim.Sparing,
		Patience: 3 * cfg.Swim.SuspicionMax, // a link that needs a slow failure detector also stalls for long
	}, c.env.Now, c.roster.Neighbours(), load, func(key state.Key, rec *crdt.Record) {
		if c.plain(key) {
			c.gc.Read(key, rec) // now, so that it is decoded only once
		}
	})
	if err != nil {
		return err
	}
	c.replica, c.env.Records = rep, rep
	c.apply(out)
	first := c.env.Out
	for _, key := range rep.Keys() {
		if !c.plain(key) {
			c.read(key, rep.Record(key))
		}
	}
	c.env.Out = first
	return nil
}

// read gives a changed record to the parts. One that does not make sense changes nothing that runs.
func (c *Core) read(key state.Key, rec *crdt.Record) {
	if c.plain(key) {
		c.env.Journal.NoteKey(step.PlainRecordChanged, key)
		c.gc.Read(key, rec)
		return
	}
	c.env.Journal.NoteKey(step.ObjectChanged, key)
	if read := c.readers[key.Resource()]; read != nil {
		if err := read(key, rec); err != nil {
			c.env.Warn(key, "InvalidRecord", "%v; the last valid state stays in effect", err)
			c.env.Failing(key, "InvalidRecord", step.UntilMended, err.Error())
		} else {
			c.env.Mended(key, "InvalidRecord")
		}
	}
	c.gc.Read(key, rec)
	c.roster.Levels.Read(key, rec)
	if key == state.MakeKey(state.Nodes, "", c.env.Node) {
		c.advertise()
	}
}

// apply does what follows from an event of the replica. Changed records are read before merges are
// handled, because handling one may write.
func (c *Core) apply(out replica.Output) {
	for _, h := range out.Heard {
		if h.Context != nil {
			c.roster.NoteHolder(h.Peer, h.Context)
		}
		c.roster.Statuses.NoteVersion(h.Peer, h.Epoch, h.Seq)
	}
	c.env.Out.Persist = append(c.env.Out.Persist, out.Persist...)
	for _, f := range out.Facts {
		c.env.Out.Facts = append(c.env.Out.Facts, Fact(f))
	}
	for _, ch := range out.Changed {
		c.gc.NoteDeaths(ch.Before, ch.Whole)
		c.changed = append(c.changed, Change{Key: ch.Key, Record: ch.Record, Token: ch.Token, Stored: ch.Stored})
		c.read(ch.Key, ch.Record)
	}
	for _, m := range out.Merged {
		c.env.Edits.Merged(m.Key, m.Ours, m.Theirs, c.scale.Merge(m.Key, m.Ours, m.Theirs, m.Joined))
		c.leases.Merged(m.Key, m.Ours, m.Theirs)
	}
	if out.Claimed {
		c.env.Journal.Note(step.ContextGrew)
	}
	for _, e := range out.Send {
		c.env.Send(e.To, e.Frame)
	}
	if out.Wake != 0 {
		c.env.Wake(out.Wake)
	}
}

// book is the edits.Book of the records here. Every write goes through it.
type book struct{ c *Core }

func (b book) Record(key state.Key) *crdt.Record { return b.c.replica.Record(key) }
func (b book) Kinds() *state.Registry            { return b.c.env.Kinds }
func (b book) Replica() crdt.ReplicaID           { return b.c.replica.ID() }
func (b book) Author(id crdt.ReplicaID) string   { return b.c.roster.Statuses.Author(id) }

func (b book) Write(key state.Key, change func(*crdt.Record, crdt.Write) (*crdt.Record, error)) error {
	out, err := b.c.replica.Write(b.c.env.Now, key, change)
	b.c.apply(out)
	return err
}

func (b book) Due(key state.Key, live *crdt.Object, delta map[string][]byte) {
	b.c.cluster.DueFromNow(key, live, delta)
}

func (b book) Await(key state.Key, live *crdt.Object, delta map[string][]byte) error {
	return b.c.roster.Levels.Await(key, live, delta)
}

func (b book) Understood(level int) bool { return len(b.c.roster.Levels.TooOld(level)) == 0 }

func (b book) Tell(warning bool, about state.Key, reason, format string, args ...any) {
	b.c.env.Tell(warning, about, reason, format, args...)
}
