// Package access knows users: how they prove who they are, and what they may do.
//
// The cluster map has the users. Each node keeps them in a [Directory], which gives connections a
// [User]. What that one may do changes at once with the cluster map. As long as the cluster has no users,
// clients on the node's own machine may do everything, and so may those with a certificate.
//
// Package op decides with this which right an operation needs.
package access
