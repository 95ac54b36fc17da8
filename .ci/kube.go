// kube DIR runs etcd, the API server, the scheduler and the kubelet in one process.
package main

import (
	"context"
	"log"
	"net/url"
	"os"
	"time"

	"go.etcd.io/etcd/server/v3/embed"
	"k8s.io/apiserver/pkg/util/feature"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/events"
	apiserver "k8s.io/kubernetes/cmd/kube-apiserver/app"
	kubelet "k8s.io/kubernetes/cmd/kubelet/app"
	"k8s.io/kubernetes/cmd/kubelet/app/options"
	"k8s.io/kubernetes/pkg/scheduler"
	"k8s.io/kubernetes/pkg/scheduler/profile"
)

func main() {
	dir, ctx := os.Args[1], context.Background()
	must := func(err error) {
		if err != nil {
			log.Fatal(err)
		}
	}

	e := embed.NewConfig()
	e.Dir, e.UnsafeNoFsync, e.LogLevel = dir+"/etcd", true, "error"
	e.ListenClientUrls = []url.URL{{Scheme: "http", Host: "127.0.0.1:7379"}}
	e.ListenPeerUrls = []url.URL{{Scheme: "http", Host: "127.0.0.1:7380"}}
	etcd, err := embed.StartEtcd(e)
	must(err)
	<-etcd.Server.ReadyNotify()

	api := apiserver.NewAPIServerCommand()
	api.SetArgs([]string{
		"--etcd-servers=http://127.0.0.1:7379", "--bind-address=127.0.0.1", "--secure-port=7443",
		"--cert-dir=" + dir, "--service-account-issuer=test",
		"--service-account-key-file=" + dir + "/apiserver.key", "--service-account-signing-key-file=" + dir + "/apiserver.key",
		"--token-auth-file=" + dir + "/token", "--kubelet-preferred-address-types=Hostname", "--allow-privileged",
		// These two plugins depend on the controller manager, which does not run here.
		"--disable-admission-plugins=ServiceAccount,TaintNodesByCondition"})
	go func() { must(api.Execute()) }()

	config, err := clientcmd.BuildConfigFromFlags("", dir+"/kubeconfig")
	must(err)
	client := kubernetes.NewForConfigOrDie(config)
	for client.RESTClient().Get().AbsPath("/readyz").Do(ctx).Error() != nil {
		time.Sleep(50 * time.Millisecond)
	}

	recorder := events.NewBroadcaster(&events.EventSinkImpl{Interface: client.EventsV1()})
	recorder.StartRecordingToSink(ctx.Done())
	informers := scheduler.NewInformerFactory(client, 0)
	sched, err := scheduler.New(ctx, client, informers, nil, profile.NewRecorderFactory(recorder))
	must(err)
	informers.Start(ctx.Done())
	go sched.Run(ctx)

	k, err := options.NewKubeletServer()
	must(err)
	k.KubeConfig, k.RootDirectory, k.CertDirectory, k.PodLogsDir = dir+"/kubeconfig", dir+"/kubelet", dir, dir+"/pods"
	k.ContainerRuntimeEndpoint = "unix://" + dir + "/containerd.sock"
	k.HostnameOverride, k.Address, k.Port, k.ReadOnlyPort, k.HealthzPort = "127.0.0.1", "127.0.0.1", 7250, 0, 0
	k.FailCgroupV1, k.FailSwapOn, k.MakeIPTablesUtilChains, k.ResolverConfig = false, false, false, ""
	k.EvictionHard, k.ImageGCHighThresholdPercent = nil, 100 // a full disk loses no pods or images
	deps, err := kubelet.UnsecuredDependencies(ctx, k, feature.DefaultFeatureGate)
	must(err)
	must(kubelet.Run(ctx, k, deps, feature.DefaultFeatureGate))
}
