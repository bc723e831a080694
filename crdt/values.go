package crdt

// PathValue is a register's path and its winning value, both slices of an encoded record.
type PathValue struct {
	Path  []byte
	Value []byte // nil: absent
}

// ViewValues reads the live object of a record that decodes, without its dots, stamps and siblings. The registers
// are sorted by path. It reports false unless exactly one object is live: choosing among several takes View.
func ViewValues(b []byte) (uid UID, values []PathValue, ok bool) {
	body, err := checkHeader(b)
	if err != nil {
		return UID{}, nil, false
	}
	d := decoder{bytes: body}
	live := 0
	err = d.fields(span{0, len(body)}, func(f wireField) (err error) {
		if f.number == fieldRecordObject && d.count(f.body, fieldObjectDead) == 0 {
			live++
			uid, values, err = d.values(f.body)
		}
		return err
	})
	return uid, values, err == nil && live == 1
}

func (d *decoder) values(object span) (uid UID, values []PathValue, err error) {
	values = make([]PathValue, 0, d.count(object, fieldObjectRegister))
	err = d.fields(object, func(f wireField) error {
		switch f.number {
		case fieldObjectUID:
			return d.id(f, uid[:])
		case fieldObjectRegister:
			v, err := d.winner(f.body)
			values = append(values, v)
			return err
		}
		return nil
	})
	return uid, values, err
}

// winner reads a register's path and its first write, which is the greatest.
func (d *decoder) winner(register span) (v PathValue, err error) {
	first := true
	err = d.fields(register, func(f wireField) error {
		switch {
		case f.number == fieldRegisterPath:
			v.Path = d.part(f.body)
		case f.number == fieldRegisterWrite && first:
			first = false
			return d.fields(f.body, func(f wireField) error {
				if f.number == fieldWriteValue {
					v.Value = d.part(f.body)
				}
				return nil
			})
		}
		return nil
	})
	return v, err
}
