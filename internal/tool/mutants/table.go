package main

import (
	"fmt"
	"os"
	"strconv"
	"strings"
)

// The manual has two generated tables. The simulator's table is also the record of the seeds.
const (
	simulatorHead = "| mutant | what it breaks | invariant | seed | story |\n|---|---|---|---|---|\n"
	storyHead     = "| mutant | what it breaks | story |\n|---|---|---|\n"
)

// readSeeds returns the catches that the manual records, by mutant.
func readSeeds(file string) (map[string]catch, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("read seeds: %w", err)
	}
	_, rows, _, err := cutTable(string(text), simulatorHead)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	catches := map[string]catch{}
	for line := range strings.Lines(rows) {
		cells := strings.Split(strings.Trim(line, "|\n"), "|")
		if len(cells) != 5 {
			return nil, fmt.Errorf("%s: not a row of the table: %q", file, line)
		}
		number, _, _ := strings.Cut(strings.TrimSpace(cells[3]), " ") // flags follow
		seed, err := strconv.ParseUint(number, 10, 64)
		if err != nil {
			return nil, fmt.Errorf("%s: %q: %w", file, line, err)
		}
		catches[strings.Trim(cells[0], " `")] = catch{seed: seed, invariant: strings.TrimSpace(cells[2])}
	}
	return catches, nil
}

// cutTable splits a document around the rows of the table with the given head.
func cutTable(text, head string) (before, rows, after string, err error) {
	before, rest, found := strings.Cut(text, head)
	if !found {
		return "", "", "", fmt.Errorf("there is no table that begins %q", head)
	}
	end := 0
	for line := range strings.Lines(rest) {
		if !strings.HasPrefix(line, "|") {
			break
		}
		end += len(line)
	}
	return before + head, rest[:end], rest[end:], nil
}

// fillTables returns the manual with new rows in both tables. A patch with neither a seed nor a story gets no row.
func fillTables(text string, patches []*patch, catches map[string]catch) (string, error) {
	rows := map[string]string{}
	for _, p := range patches {
		story, flags := "none", ""
		if p.story != nil {
			story = "`" + p.story.String() + "`"
		}
		if len(p.flags) > 0 {
			flags = " with `" + strings.Join(p.flags, " ") + "`"
		}
		if c := catches[p.name]; c.seed != 0 {
			rows[simulatorHead] += fmt.Sprintf("| `%s` | %s | %s | %d%s | %s |\n", p.name, p.breaks, c.invariant, c.seed, flags, story)
		} else if p.story != nil {
			rows[storyHead] += fmt.Sprintf("| `%s` | %s | %s |\n", p.name, p.breaks, story)
		}
	}
	for _, head := range []string{simulatorHead, storyHead} {
		before, _, after, err := cutTable(text, head)
		if err != nil {
			return "", err
		}
		text = before + rows[head] + after
	}
	return text, nil
}

// writeTables updates the tables in the manual.
func writeTables(file string, patches []*patch, catches map[string]catch) error {
	old, err := os.ReadFile(file)
	if err != nil {
		return fmt.Errorf("write tables: %w", err)
	}
	text, err := fillTables(string(old), patches, catches)
	if err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	return writeFile(file, []byte(text))
}
