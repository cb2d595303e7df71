# What the host may ask of Kata's agent in the pod of a Mythos hub. `pod`, at the end, describes its containers.
# The agent refuses a request for which there is no rule.
package agent_policy

import future.keywords.every
import future.keywords.if
import future.keywords.in

default AllowRequestsFailingPolicy := false
default ExecProcessRequest := false
default ReadStreamRequest := false
default WriteStreamRequest := false
default SetPolicyRequest := false
default SetGuestDateTimeRequest := false

default AddARPNeighborsRequest := false
default CopyFileRequest := false
default CreateContainerRequest := false
default CreateSandboxRequest := false
default SignalProcessRequest := false
default UpdateInterfaceRequest := false
default UpdateRoutesRequest := false

default DestroySandboxRequest := true
default GetOOMEventRequest := true
default GuestDetailsRequest := true
default OnlineCPUMemRequest := true
default RemoveContainerRequest := true
default RemoveStaleVirtiofsShareMountsRequest := true
default StartContainerRequest := true
default StatsContainerRequest := true
default WaitProcessRequest := true

SignalProcessRequest if input.signal in {9, 15}

# The network is the host's, but for the loopback.
UpdateInterfaceRequest if {
	input.interface.name != "lo"
	input.interface.hwAddr != "00:00:00:00:00:00"
	input.interface.raw_flags in {0, 128} # IFF_NOARP
}

UpdateRoutesRequest if {
	every route in input.routes.Routes { outside(route.device, route.source) }
}

AddARPNeighborsRequest if {
	every neighbor in input.neighbors.ARPNeighbors {
		outside(neighbor.device, neighbor.toIPAddress.address)
		neighbor.state in {2, 128} # NUD_REACHABLE, NUD_PERMANENT
		neighbor.flags in {0, 8, 128, 136} # NTF_PROXY, NTF_ROUTER
	}
}

outside(device, address) if {
	device != "lo"
	not regex.match(`^127[.]|^[0:]+1$`, address)
}

CreateSandboxRequest if {
	unset(input, ["guest_hook_path", "kernel_modules", "sandbox_pidns"])
	every storage in listed(input, "storages") { memory(storage, "shm", "/run/kata-containers/sandbox/shm") }
}

# The host writes names and addresses, the makers' certificates, and the operator's client certificate.
# Nothing of it is trusted.
copied := `^/run/kata-containers/shared/containers/(passthrough/)?[0-9a-f]{64}-[0-9a-f]{16}-`

CopyFileRequest if {
	input.file_type in {"Regular", "Directory"}
	regex.match(concat("", [copied, `(hosts|hostname|resolv[.]conf|termination-log|(hardware|operator)(/.*)?)$`]), input.path)
	stays_below(input.path)
}

CopyFileRequest if {
	input.file_type == "Symlink"
	regex.match(concat("", [copied, `(hardware|operator)/.+$`]), input.path)
	stays_below(input.path)
	stays_below(input.symlink_target)
	not startswith(input.symlink_target, "/")
}

CreateContainerRequest if {
	some container in pod.containers
	input.OCI.Annotations["io.kubernetes.cri.container-type"] == container.type
	confined
	runs(container, input.OCI.Process)
	every key, value in input.OCI.Annotations { annotation(container, key, value) }

	count([storage | some storage in input.storages; pulls(container, storage)]) == 1
	count([storage | some storage in input.storages; not scratch(container, storage)]) == 1

	places := {mount.destination | some mount in input.OCI.Mounts}
	count(places) == count({mount | some mount in input.OCI.Mounts}) # containerd 1.6 lists a sandbox's /dev/shm twice
	every place, _ in container.volumes { place in places }
	every mount in input.OCI.Mounts { mounts(container, mount) }

	# The agent gives a node the numbers of the disk that comes with it; without one, the host would choose them.
	nodes := [[node.Path, node.Type] | some node in listed(input.OCI.Linux, "Devices")]
	disks := [disk.container_path | some disk in listed(input, "devices"); disk.type_ in {"blk", "scsi"}]
	nodes == [[path, "b"] | some path in disks]
	disks in [container.disks, array.concat(container.disks, container.optional_disks)]
	every device in listed(input, "devices") { attached(container, device) }
}

root := concat("", ["/run/kata-containers/", input.container_id, "/rootfs"])

confined if {
	regex.match(`^[0-9a-f]{64}$`, input.container_id)
	input.OCI.Root.Path == root
	input.OCI.Root.Readonly
	unset(input, ["sandbox_pidns", "shared_mounts", "string_user"])
	unset(input.OCI, ["Hooks", "Solaris", "Windows"])

	linux := input.OCI.Linux
	unset(linux, ["GIDMappings", "IntelRdt", "MountLabel", "RootfsPropagation", "Seccomp", "UIDMappings"])
	some own in linux.Namespaces
	own.Type in {"mount", "mnt"}
	every namespace in linux.Namespaces {
		namespace.Type in {"mount", "mnt", "ipc", "uts", "cgroup", "network"}
		regex.match(`^(/run/netns/[a-z0-9-]+)?$`, namespace.Path)
	}
	every path in array.concat(listed(linux, "MaskedPaths"), listed(linux, "ReadonlyPaths")) {
		regex.match(`^/proc/[a-z_-]+$|^/sys/(firmware|devices/[a-z0-9_/]+)$`, path)
	}
	every name, _ in object.get(linux, "Sysctl", {}) {
		name in {"net.ipv4.ip_unprivileged_port_start", "net.ipv4.ping_group_range"}
	}
}

runs(container, process) if {
	count(process.Args) == count(container.arguments)
	every number, argument in process.Args { is_argument(container.arguments[number], argument) }
	{variable | some variable in listed(process, "Env"); not incidental(variable)} == {v | some v in container.env}
	process.Cwd == "/"
	process.NoNewPrivileges
	unset(process, ["SelinuxLabel", "Terminal"])
	unset(process.User, ["Username"])
	is_user(container, process.User)
	is_object(process.Capabilities) # without any, the agent would drop none
	every names in process.Capabilities {
		every name in names { trim_prefix(name, "CAP_") in container.capabilities }
	}
}

is_argument(expected, argument) if argument == expected

# The grant is the host's to choose: approvers hold the pod to whichever it names.
is_argument(expected, argument) if {
	expected == "--grant="
	regex.match(`^--grant=[A-Za-z0-9:._-]+$`, argument)
}

is_user(container, _) if container.type == "sandbox"

is_user(container, user) if {
	user.UID == container.user
	user.GID == pod.group
	every gid in listed(user, "AdditionalGids") { gid in [container.user, pod.group] }
}

# Kubernetes sets these, and no program of the pod obeys them.
incidental(variable) if regex.match(`^(HOSTNAME|KUBERNETES_(PORT|SERVICE)[A-Z0-9_]*|PCI_RESOURCE_NVIDIA[A-Z0-9_]*)=`, variable)

# What the kubelet, containerd and Kata's shim add.
annotation(_, key, _) if key in {
	"io.katacontainers.pkg.oci.bundle_path", "io.katacontainers.pkg.oci.container_type",
	"io.kubernetes.container.terminationMessagePath", "io.kubernetes.container.terminationMessagePolicy",
	"io.kubernetes.cri.container-name", "io.kubernetes.cri.container-type", "io.kubernetes.cri.podsandbox.image-name",
	"nerdctl/network-namespace",
}

annotation(_, key, _) if regex.match(`^io[.]kubernetes[.]cri[.]sandbox-(id|uid|name|namespace|log-directory|memory|cpu-(period|quota|shares))$`, key)

annotation(container, key, value) if [key, value] == ["io.kubernetes.cri.image-name", container.image]

annotation(container, key, value) if {
	container.gpus
	regex.match(`^cdi[.]k8s[.]io/vfio[0-9]+$`, key)
	regex.match(`^nvidia[.]com/gpu=[0-9]+$`, value)
}

attached(_, device) if device.type_ in {"blk", "scsi"}

attached(container, device) if {
	container.gpus
	device.type_ == "vfio-pci-gk"
	regex.match(`^/dev/vfio/devices/vfio[0-9]+$`, device.container_path)
}

# The agent pulls `source`, unless the metadata say "sandbox": then it takes the pause image of the measured guest.
pulls(container, storage) if {
	[storage.driver, storage.source, storage.mount_point] == ["image_guest_pull", container.image, root]
	unset(storage, ["fs_group", "options"])
	count(storage.driver_options) == 1
	volume := json.unmarshal(trim_prefix(storage.driver_options[0], "image_guest_pull="))
	volume.metadata["io.kubernetes.cri.container-type"] == container.type
}

scratch(container, storage) if {
	some name in container.volumes
	memory(storage, "tmpfs", concat("", ["/run/kata-containers/sandbox/ephemeral/", name]))
}

scratch(container, storage) if {
	"sealed" in container.volumes
	encrypted(storage)
}

memory(storage, source, place) if {
	[storage.driver, storage.fstype, storage.source, storage.mount_point] == ["ephemeral", "tmpfs", source, place]
	unset(storage, ["driver_options"])
	every option in storage.options { regex.match(`^(noexec|nosuid|nodev|(mode|size|fsgid)=[0-9]+)$`, option) }
}

# The guest formats this disk under a key of its own, so its kernel reads no file system of the host's making.
encrypted(storage) if {
	storage.driver in {"blk", "scsi"}
	[storage.fstype, storage.driver_options] == ["ext4", ["encryption_key=ephemeral", "create_filesystem"]]
	unset(storage, ["options"])
	regex.match(`^[0-9a-f]+([/:][0-9a-f]+)?$`, storage.source)
	storage.mount_point == concat("", ["/run/kata-containers/sandbox/storage/", base64url.encode(storage.source)])
}

mounts(_, mount) if {
	[mount.destination, mount.type_, mount.source] in {
		["/proc", "proc", "proc"], ["/dev", "tmpfs", "tmpfs"], ["/dev/pts", "devpts", "devpts"],
		["/dev/mqueue", "mqueue", "mqueue"], ["/sys", "sysfs", "sysfs"], ["/sys/fs/cgroup", "cgroup", "cgroup"],
	}
	every option in mount.options {
		regex.match(`^(no(suid|exec|dev)|ro|(strict|rel)atime|newinstance|nsdelegate|memory_recursiveprot|(mode|ptmxmode|gid|size)=[0-9]+k?)$`, option)
	}
}

mounts(container, mount) if {
	mount.type_ == "bind"
	every option in mount.options { option in {"rbind", "rprivate", "ro", "rw", "nosuid", "nodev", "noexec"} }
	binds(container, mount.destination, mount.source)
}

binds(_, place, source) if [place, source] == ["/dev/shm", "/run/kata-containers/sandbox/shm"]

binds(container, place, source) if {
	place in array.concat(["/etc/hosts", "/etc/hostname", "/etc/resolv.conf", "/dev/termination-log"], container.copies)
	regex.match(concat("", [copied, `[a-z.-]+$`]), source)
}

binds(container, place, source) if {
	container.volumes[place] != "sealed"
	source == concat("", ["/run/kata-containers/sandbox/ephemeral/", container.volumes[place]])
}

binds(container, place, source) if {
	container.volumes[place] == "sealed"
	some storage in input.storages
	encrypted(storage)
	storage.mount_point == source
}

stays_below(path) if not regex.match(`(^|/)[.][.]($|/)`, path)

listed(document, name) := object.get(document, name, [])

unset(document, names) if {
	every name in names { object.get(document, name, null) in {null, false, "", []} }
}
