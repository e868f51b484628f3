package provider

import (
	"context"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// defaultTags are those of the provider's block; none: an empty map.
func defaultTags(block types.Object) types.Map {
	if block.IsUnknown() {
		return types.MapUnknown(types.StringType)
	}
	if tags, is := block.Attributes()["tags"].(types.Map); is && !tags.IsNull() {
		return tags
	}
	return types.MapValueMust(types.StringType, nil)
}

// allTags has the provider's and the resource's own, which go before; unknown while one of them is.
func (s *session) allTags(own types.Map) types.Map {
	if s == nil || !isWhole(s.tags) || !isWhole(own) {
		return types.MapUnknown(types.StringType)
	}
	all := map[string]attr.Value{}
	for _, from := range []types.Map{s.tags, own} {
		for name, value := range from.Elements() {
			if !value.IsNull() {
				all[name] = value
			}
		}
	}
	return types.MapValueMust(types.StringType, all)
}

// ownTags are the resource's among those that it has: all but the provider's. Those that `before` names are its own.
func (s *session) ownTags(all map[string]string, before types.Map) types.Map {
	own := map[string]string{}
	for name, value := range all {
		given, is := s.tags.Elements()[name]
		declared, named := before.Elements()[name]
		if named && !declared.IsNull() || !is || !given.Equal(types.StringValue(value)) {
			own[name] = value
		}
	}
	return mapOf(own, before)
}

// updateTags changes the tags of a resource from `current` to `wanted` plus the default tags.
func (s *session) updateTags(ctx context.Context, arn string, current map[string]string, wanted types.Map, diags *diag.Diagnostics) error {
	tags := textMap(ctx, s.allTags(wanted), diags)
	set, gone := map[string]string{}, []string{}
	for name, value := range tags {
		if before, there := current[name]; !there || before != value {
			set[name] = value
		}
	}
	for name := range current {
		if _, there := tags[name]; !there {
			gone = append(gone, name)
		}
	}
	slices.Sort(gone)
	return s.Tag(ctx, arn, set, gone)
}
