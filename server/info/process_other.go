//go:build !unix

package info

func processCPU() cpuTimes { return cpuTimes{} }

func systemName() string { return "" }
