package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing/fstest"

	oci "github.com/opencontainers/image-spec/specs-go/v1"
)

// images follow the official ones in what docs/reference/recipes.md depends on: users, volumes, ports,
// signals, variables, and which commands there are.
var images = map[string]func() (image, error){
	"etcd":     etcd,
	"mariadb":  mariadb,
	"nats":     nats,
	"postgres": postgres,
	"redis":    redis,
}

const searchPath = "PATH=/usr/local/bin:/usr/sbin:/usr/bin"

// etcd has no shell and no entrypoint.
func etcd() (image, error) {
	return image{
		packages: "etcd-server etcd-client",
		paths:    []string{"/usr/bin/etcd", "/usr/bin/etcdctl"},
		files: fstest.MapFS{
			"usr/local/bin/etcd":    link("/usr/bin/etcd"),
			"usr/local/bin/etcdctl": link("/usr/bin/etcdctl"),
		},
		config: oci.ImageConfig{
			Cmd:          []string{"/usr/local/bin/etcd"},
			WorkingDir:   "/var/lib/etcd",
			ExposedPorts: set("2379/tcp", "2380/tcp"),
			Env:          []string{searchPath},
		},
	}, nil
}

func mariadb() (image, error) {
	share := "/usr/share/mariadb"
	if _, err := os.Stat(share + "/english"); err != nil {
		share = "/usr/share/mysql" // before MariaDB 11
	}
	return image{
		packages: "mariadb-server-core mariadb-client-core",
		paths: []string{
			"/usr/sbin/mariadbd", "/usr/bin/mariadb", "/usr/bin/mariadb-install-db", "/usr/bin/my_print_defaults",
			share,
		},
		user:       "mysql",
		owned:      []string{"/var/lib/mysql", "/run/mysqld"},
		entrypoint: "mariadb.sh",
		files: fstest.MapFS{
			"etc/mysql/conf.d": directory(),
			"etc/mysql/my.cnf": text("[client-server]\nsocket = /run/mysqld/mysqld.sock\n" +
				"[mariadbd]\ndatadir = /var/lib/mysql\nskip-name-resolve\n!includedir /etc/mysql/conf.d/\n"),
			"docker-entrypoint-initdb.d": directory(),
		},
		config: oci.ImageConfig{
			Entrypoint:   []string{entrypoint},
			Cmd:          []string{"mariadbd"},
			Volumes:      set("/var/lib/mysql"),
			ExposedPorts: set("3306/tcp"),
			Env:          []string{searchPath},
		},
	}, nil
}

// nats has nothing but the server, in the version that go.mod has.
func nats() (image, error) {
	build := exec.Command("go", "tool", "-n", "github.com/nats-io/nats-server/v2")
	build.Env = append(os.Environ(), "CGO_ENABLED=0", "GOFLAGS=-trimpath")
	path, err := output(build)
	if err != nil {
		return image{}, err
	}
	server, err := os.ReadFile(strings.TrimSpace(path))
	return image{
		files: fstest.MapFS{
			"nats-server":      {Data: server, Mode: 0o755},
			"nats-server.conf": text("port: 4222\nmonitor_port: 8222\n"),
		},
		config: oci.ImageConfig{
			Entrypoint:   []string{"/nats-server"},
			Cmd:          []string{"--config", "nats-server.conf"},
			ExposedPorts: set("4222/tcp", "6222/tcp", "8222/tcp"),
		},
	}, err
}

func postgres() (image, error) {
	version := "*"
	if servers, _ := filepath.Glob("/usr/lib/postgresql/*/bin/postgres"); len(servers) > 0 {
		version = strings.Split(servers[len(servers)-1], "/")[4]
	}
	lib := "/usr/lib/postgresql/" + version
	return image{
		packages: "postgresql",
		paths: []string{
			lib + "/bin", lib + "/lib/plpgsql.so", lib + "/lib/dict_snowball.so",
			"/usr/share/postgresql/" + version, "/usr/share/zoneinfo/UTC", "/usr/lib/locale/C.utf8",
		},
		user:       "postgres",
		owned:      []string{"/var/lib/postgresql/data", "/var/run/postgresql"},
		entrypoint: "postgres.sh",
		files:      fstest.MapFS{"docker-entrypoint-initdb.d": directory()},
		config: oci.ImageConfig{
			Entrypoint:   []string{entrypoint},
			Cmd:          []string{"postgres"},
			Volumes:      set("/var/lib/postgresql/data"),
			ExposedPorts: set("5432/tcp"),
			StopSignal:   "SIGINT",
			Env:          []string{searchPath + ":" + lib + "/bin", "PGDATA=/var/lib/postgresql/data", "LANG=C.utf8"},
		},
	}, nil
}

func redis() (image, error) {
	return image{
		packages:   "redis-server",
		paths:      []string{"/usr/bin/redis-server", "/usr/bin/redis-cli"},
		user:       "redis",
		owned:      []string{"/data"},
		entrypoint: "redis.sh",
		config: oci.ImageConfig{
			Entrypoint:   []string{entrypoint},
			Cmd:          []string{"redis-server"},
			WorkingDir:   "/data",
			Volumes:      set("/data"),
			ExposedPorts: set("6379/tcp"),
			Env:          []string{searchPath},
		},
	}, nil
}

func set(keys ...string) map[string]struct{} {
	m := make(map[string]struct{})
	for _, key := range keys {
		m[key] = struct{}{}
	}
	return m
}
