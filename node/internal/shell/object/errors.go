package object

import (
	"errors"
	"fmt"
	"strings"

	"holon/crdt"
	"holon/node/api/holonv1"
	"holon/node/core"
)

// APIError gives the API's word for what the core says.
func APIError(err error) error {
	if text, ok := strings.CutPrefix(fmt.Sprint(err), core.ErrInvalid.Error()+": "); ok && errors.Is(err, core.ErrInvalid) {
		return fmt.Errorf("%w: %s", holonv1.ErrInvalid, text)
	}
	if known := translate(err, map[error]error{core.ErrNoQuorum: holonv1.ErrNoQuorum, core.ErrUnknown: holonv1.ErrUnknown}); known != nil {
		return known
	}
	for from, to := range map[error]error{
		core.ErrNotFound: holonv1.ErrNotFound, core.ErrExists: holonv1.ErrExists, core.ErrConflict: holonv1.ErrConflict,
		crdt.ErrTooLarge: holonv1.ErrInvalid, crdt.ErrDead: holonv1.ErrNotFound,
	} {
		if errors.Is(err, from) {
			return fmt.Errorf("%w: %v", to, err)
		}
	}
	return err
}

// EvictionError gives the API's word for what the core says of an eviction.
func EvictionError(err error) error {
	var budget *core.BudgetError
	if errors.As(err, &budget) {
		_, _, name := budget.Budget.Split()
		return &holonv1.BudgetError{Budget: name, Needs: budget.Needs, Has: budget.Has}
	}
	if known := translate(err, map[error]error{core.ErrStays: holonv1.ErrStays, core.ErrTwice: holonv1.ErrTwice}); known != nil {
		return known
	}
	return APIError(err)
}

// translate replaces the core's sentinel in err with the API's, and keeps the rest of the text. It returns nil if err has none of them.
func translate(err error, sentinels map[error]error) error {
	for from, to := range sentinels {
		if errors.Is(err, from) {
			return fmt.Errorf("%w: %s", to, strings.TrimPrefix(err.Error(), from.Error()+": "))
		}
	}
	return nil
}
