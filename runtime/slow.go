package runtime

import "errors"

// ErrSlow is wrapped by an error of Info if the runtime responds but has not finished describing itself. A later call gets the description.
var ErrSlow = errors.New("it is still describing itself")
