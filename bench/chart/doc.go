// Package chart draws curves as SVG, for pages of documentation: panels below each other, each with an axis of its own, over
// one horizontal axis of time (OverTime) or sizes (OverSizes). Bars draws groups of bars.
package chart
