package quoit

import (
	"context"
	"net/url"
)

// A Tenant is the keys of a list bucket that begin with its name and a colon. Changing one needs
// the admin permission. All changes may be repeated.
type Tenant struct {
	bucket *Bucket
	name   string
}

// A Placement says where a tenant's partitions are stored. Zero fields are left out.
type Placement struct {
	On       string `json:"on,omitempty"`   // a tag of nodes; "any" removes the pin
	Lead     string `json:"lead,omitempty"` // the tag or region of the primaries
	Replicas int    `json:"replicas,omitempty"`
}

// A Limit is a tenant's quota and rates. A zero field is unlimited.
type Limit struct {
	QuotaBytes int64 `json:"quota_bytes"`
	Rate       int64 `json:"rate"`      // requests per second
	ByteRate   int64 `json:"byte_rate"` // bytes per second
}

// A TenantState is what the cluster reports about a tenant.
type TenantState struct {
	Open       bool // it accepts writes
	Moving     bool // some of its data is not yet where it is pinned to
	Partitions []struct {
		Placement
		Nodes []string
	}
	Limit struct {
		Limit
		UsedBytes int64 `json:"used_bytes"`
	}
	Warnings []string
}

// Tenant returns the tenant with this name.
func (b *Bucket) Tenant(name string) *Tenant {
	return &Tenant{b, name}
}

func (t *Tenant) call(ctx context.Context, action string, body any) (TenantState, error) {
	req := request{method: "GET", path: t.bucket.path("/tenants/" + url.PathEscape(t.name) + action), body: body}
	if body != nil {
		req.method, req.writes, req.repeatable = "POST", true, true
	}
	var state TenantState
	err := t.bucket.client.call(ctx, req, &state)
	return state, err
}

// State returns the tenant's placement, limit and usage.
func (t *Tenant) State(ctx context.Context) (TenantState, error) {
	return t.call(ctx, "", nil)
}

// Open gives a closed tenant a partition, and waits until it accepts writes.
func (t *Tenant) Open(ctx context.Context, where Placement) (TenantState, error) {
	return t.call(ctx, "/open", where)
}

// Pin starts to move the tenant. It is there once its state is no longer Moving.
func (t *Tenant) Pin(ctx context.Context, where Placement) (TenantState, error) {
	return t.call(ctx, "/pin", where)
}

// SetLimit replaces the tenant's limit.
func (t *Tenant) SetLimit(ctx context.Context, limit Limit) (TenantState, error) {
	orNull := func(n int64) any {
		if n == 0 {
			return nil
		}
		return n
	}
	return t.call(ctx, "/limit", map[string]any{
		"quota_bytes": orNull(limit.QuotaBytes), "rate": orNull(limit.Rate), "byte_rate": orNull(limit.ByteRate),
	})
}
