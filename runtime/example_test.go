package runtime_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"holon/runtime"
	"holon/runtime/runtimetest"
)

// simulated returns a runtime that only pretends to run shell scripts. runtime/podman and runtime/process run them for real.
func simulated() runtime.Runtime {
	return runtimetest.NewSimulated(runtimetest.HostConfig{Program: runtimetest.ScriptProgram}).Runtime()
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// awaitExit waits until the only container has exited. Changes is just a hint, so it also polls.
func awaitExit(ctx context.Context, r runtime.Runtime) runtime.ContainerStatus {
	for {
		pods, err := r.Pods(ctx)
		must(err)
		if c := pods[0].Containers[0]; c.State == runtime.Exited {
			return c
		}
		select {
		case <-r.Changes():
		case <-time.After(time.Second):
		}
	}
}

// The life of a pod. The runtime carries out orders and reports what it sees; whether to restart is the caller's decision.
func ExampleRuntime() {
	ctx, r := context.Background(), simulated()
	defer r.Close()
	spec := runtime.Spec{
		ID: "run-1", Namespace: "default", Name: "hello",
		Containers: []runtime.Container{{Name: "main", Image: "busybox", Command: []string{"/bin/sh", "-c", "echo hello; exit 3"}}},
	}

	must(r.EnsurePod(ctx, spec))
	must(r.EnsurePod(ctx, spec)) // orders are idempotent: this starts nothing
	c := awaitExit(ctx, r)
	fmt.Printf("attempt %d exited with %d\n", c.Attempt, c.ExitCode)
	must(r.Logs(ctx, spec.ID, "main", runtime.LogOptions{Tail: -1}, os.Stdout))

	must(r.StartContainer(ctx, spec, "main", c.Attempt+1))
	c = awaitExit(ctx, r)
	fmt.Printf("attempt %d exited with %d\n", c.Attempt, c.ExitCode)

	must(r.StopPod(ctx, spec.ID, 30*time.Second))
	pods, err := r.Pods(ctx)
	must(err)
	fmt.Println(len(pods), "pods are left")
	// Output:
	// attempt 0 exited with 3
	// hello
	// attempt 1 exited with 3
	// 0 pods are left
}

// Every error of a runtime has a kind, which tells the caller what to do about it.
func ExampleKindOf() {
	r := simulated()
	defer r.Close()

	err := r.UpdateFiles(context.Background(), runtime.Spec{ID: "no-such-run"})
	fmt.Println(runtime.KindOf(err))
	fmt.Println("retry if the runtime is unavailable:", runtime.Unavailable.Retry())
	// Output:
	// NotFound
	// retry if the runtime is unavailable: true
}

// References to variables follow Kubernetes: an unknown one stays as it is, and $$ escapes.
func ExampleContainer_Resolve() {
	c := runtime.Container{
		Env:  []runtime.Env{{Name: "PORT", Value: "8080"}},
		Args: []string{"--listen=:$(PORT)", "$(UNKNOWN)", "$$(PORT)"},
	}
	_, args, _ := c.Resolve("10.244.0.2")
	fmt.Println(args)
	// Output: [--listen=:8080 $(UNKNOWN) $(PORT)]
}
