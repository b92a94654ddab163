// Package jobs is the side of chaos/jobs.ts in a program for Go.
package jobs

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"
)

type Job struct {
	// Running is cancelled when the job is asked to stop.
	Running context.Context
	Servers []string
	Mode    string
	Group   string
	Topic   string
	id      string
}

func (job Job) Say(words ...any) {
	fmt.Println(job.id, strings.Join(strings.Fields(fmt.Sprintln(words...)), " "))
}

// Must ends the job of its goroutine if there is an error.
func Must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// Serve calls run in a goroutine for each job, and prints lastWord when it has returned.
func Serve(run func(Job), lastWord string) {
	stops := map[string]func(){}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		words := strings.Fields(lines.Text())
		if words[0] == "stop" {
			stops[words[1]]()
			continue
		}
		job := Job{id: words[1], Servers: strings.Split(words[2], ","), Mode: words[3], Group: words[4], Topic: words[5]}
		job.Running, stops[job.id] = context.WithCancel(context.Background())
		go func() {
			defer func() {
				if failure := recover(); failure != nil {
					job.Say("error", failure)
				}
			}()
			run(job)
			job.Say(lastWord)
		}()
	}
}
