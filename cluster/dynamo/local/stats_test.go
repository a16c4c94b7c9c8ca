package local

import (
	"reflect"
	"testing"
)

func TestStatsAddsEachField(t *testing.T) {
	var one, sum Stats
	fields := reflect.ValueOf(&one).Elem()
	for i := range fields.NumField() {
		if fields.Field(i).Kind() != reflect.Uint64 {
			t.Fatalf("%s is no uint64", fields.Type().Field(i).Name)
		}
		fields.Field(i).SetUint(uint64(i + 1))
	}
	sum.Add(one)
	sum.Add(one)
	for i := range fields.NumField() {
		if got := reflect.ValueOf(sum).Field(i).Uint(); got != 2*uint64(i+1) {
			t.Errorf("%s is %d, want %d", fields.Type().Field(i).Name, got, 2*(i+1))
		}
	}
}
