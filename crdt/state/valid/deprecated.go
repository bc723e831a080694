package valid

// Object says what is wrong with an object of a built-in resource.
//
// Deprecated: use [Rules.Judge].
func Object(resource string, value map[string]any) error { return rules[resource].Judge(value, nil) }

// Update says what is wrong with an object of a built-in resource that replaces old.
//
// Deprecated: use [Rules.Judge].
func Update(resource string, value, old map[string]any) error {
	return rules[resource].Judge(value, old)
}
