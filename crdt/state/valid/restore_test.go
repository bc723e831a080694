package valid

import (
	"strings"
	"testing"
)

func TestABackupRefNamesOnlyFoldersAtItsTarget(t *testing.T) {
	id, longest := strings.Repeat("0f", 32), strings.Repeat("n", backupFolderMax)
	for text, want := range map[string]bool{
		"nas/home/shop/db/u-1/" + id:               true,
		"nas/home/shop/" + longest + "/u-1/" + id:  true,
		"nas/home/shop/" + longest + "n/u-1/" + id: false,
		"nas/home/../db/u-1/" + id:                 false,
		"nas/home//db/u-1/" + id:                   false,
		"nas/home/shop/db/" + id:                   false,
		"nas/home/shop/db/u-1/" + id + "/more":     false,
		"nas/home/shop/db/u-1/" + id[1:]:           false,
		"nas/home/shop/db/u-1/" + id + "\n":        false,
	} {
		if ref, err := ParseBackupRef(text); (err == nil) != want || want && ref.String() != text {
			t.Errorf("%q: got %v, %v", text, ref, err)
		}
	}
}
