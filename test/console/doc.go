// Package console tests the web console in headless Chromium or Firefox, against real nodes.
//
// The tests run the nodes, and send steps to testdata/driver.js, which drives the browser with playwright-core. They need node, npm and
// chromium. Rings of 12, 40 and 100 nodes are made up by testdata/large.js. Visits from another machine need root, for a network
// namespace.
//
//	CHROMIUM      the browser, if it is not chromium on PATH
//	FIREFOX       a Firefox to use instead, such as Debian's firefox-esr
//	SCREENSHOTS   a directory for screenshots of each scene: light, dark and at phone width. make console sets it to bin/console
//	CONSOLE_LOAD  seconds of load before the first screenshot (60; 0 with -short)
package console
