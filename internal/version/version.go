package version

// Number is the release that this source is, or builds on. deploy/package/version reads this line.
const Number = "0.10.0"
