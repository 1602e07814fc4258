// Package browser has only tests: they look at the dashboard of a cluster of ringraft processes in Chromium, as somebody on
// call would. It knows the product by its command line and its ports only.
package browser
