package rules

// StoreEvidence is what a run has checked of a store.
type StoreEvidence struct {
	PowerLosses int `json:"power_losses"`
	// Lines has the lines of the store that have changed a file, such as "main.save, save.go:12".
	Lines map[string]LineUse `json:"lines,omitempty"`
}

// A LineUse counts how often a line has changed a file, and the faults before and after it.
type LineUse struct {
	Reached int `json:"reached"`
	Before  int `json:"before,omitempty"`
	After   int `json:"after,omitempty"`
}

// Plus returns the sum of two uses.
func (u LineUse) Plus(other LineUse) LineUse {
	return LineUse{Reached: u.Reached + other.Reached, Before: u.Before + other.Before, After: u.After + other.After}
}
