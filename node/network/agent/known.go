package agent

import "holon/node/network"

// Known lists the Services that the agent carries. Until a daemon has told it of any, they are those of the daemon before.
func (c *Client) Known() []network.Service { return c.known.List() }
