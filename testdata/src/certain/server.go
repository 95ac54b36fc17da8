package certain

import (
	"context"

	"github.com/distkit/dist"
)

func Admin(ctx context.Context, _ int) (string, error) { return dist.Self(ctx).Addr("admin"), nil }
