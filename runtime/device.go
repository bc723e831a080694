package runtime

import "slices"

// DeviceGroups are the groups that a container needs to open its devices, besides those that it asks for.
func (c *Container) DeviceGroups() (groups []int64) {
	for _, d := range c.Devices {
		if d.Group != 0 && !slices.Contains(groups, d.Group) && !slices.Contains(c.Security.Groups, d.Group) {
			groups = append(groups, d.Group)
		}
	}
	return groups
}
