//! Machines, their processes, and the network between them.

use std::net::Ipv4Addr;
use std::time::Duration;

use crate::state::{
    Fd, Link, MachineId, MachineState, ProcessId, ProcessState, Resolver, State, Status, ThreadId,
};

const FIRST_EPHEMERAL_PORT: u16 = 32_768;
const LATENCY_MICROS: (i64, i64) = (50, 400);

impl Link {
    fn blocks(&self, port: u16) -> bool {
        self.blocked_ports.is_some_and(|(lowest, highest)| (lowest..=highest).contains(&port))
    }
}

impl State {
    pub(crate) fn add_machine(&mut self, name: &str) -> MachineId {
        let id = self.machines.len();
        let address = Ipv4Addr::from_bits(Ipv4Addr::new(10, 0, 0, 1).to_bits() + id as u32);
        self.machines.push(MachineState {
            name: name.to_owned(),
            address,
            former_address: address,
            resolver: Resolver::default(),
            is_on: true,
            next_port: 0,
            skew_ms: 0,
            distance: Duration::ZERO,
        });
        id
    }

    pub(crate) fn add_process(&mut self, machine: MachineId) -> ProcessId {
        self.machines[machine].is_on = true;
        self.processes.push(ProcessState { machine, status: Status::Running, held: Vec::new() });
        self.processes.len() - 1
    }

    pub(crate) fn machine_of(&self, thread: ThreadId) -> MachineId {
        self.processes[self.threads[thread].process].machine
    }

    /// Looks up `name` on the machine `from`. Returns the time that this takes, and the addresses or the error of `getaddrinfo`.
    pub(crate) fn resolve(&self, from: MachineId, name: &str) -> (Duration, Result<Vec<Ipv4Addr>, i32>) {
        if name == "localhost" {
            return (Duration::ZERO, Ok(vec![Ipv4Addr::LOCALHOST]));
        }
        let own = &self.machines[from];
        let resolver = if own.name == name { Resolver::default() } else { own.resolver };
        let answer = match self.machines.iter().find(|machine| machine.name == name) {
            _ if resolver.fails => Err(libc::EAI_AGAIN),
            None => Err(libc::EAI_NONAME),
            Some(machine) => {
                let silent = (0..resolver.silent_addresses).map(|last| Ipv4Addr::new(10, 255, 0, last));
                Ok(silent
                    .chain([if resolver.is_stale { machine.former_address } else { machine.address }])
                    .collect())
            }
        };
        (resolver.delay, answer)
    }

    pub(crate) fn ephemeral_port(&mut self, machine: MachineId) -> u16 {
        let next = &mut self.machines[machine].next_port;
        *next = (*next + 1) % FIRST_EPHEMERAL_PORT;
        FIRST_EPHEMERAL_PORT + *next
    }

    /// Returns the running machine that has `address`, as seen from `from`.
    pub(crate) fn machine_at(&self, from: MachineId, address: Ipv4Addr) -> Option<MachineId> {
        let has_it = |machine: &MachineState| machine.is_on && machine.address == address;
        if address.is_loopback() { Some(from) } else { self.machines.iter().position(has_it) }
    }

    /// Decides whether a packet arrives.
    pub(crate) fn passes(&mut self, from: MachineId, to: MachineId, port: u16) -> bool {
        let Some(link) = self.links.get(&(from, to)) else { return true };
        !link.blocks(port) && self.random.below(100) >= link.loss
    }

    /// Returns whether a firewall answers a packet with a reset.
    pub(crate) fn is_rejected(&self, from: MachineId, to: Ipv4Addr, port: u16) -> bool {
        self.link_to(from, to).is_some_and(|link| link.rejects && link.blocks(port))
    }

    fn link_to(&self, from: MachineId, to: Ipv4Addr) -> Option<Link> {
        self.links.get(&(from, self.machine_at(from, to)?)).copied()
    }

    pub(crate) fn latency(&mut self, from: MachineId, to: Ipv4Addr) -> Duration {
        let link = self.link_to(from, to);
        let base = self.random.between(LATENCY_MICROS.0, LATENCY_MICROS.1).unsigned_abs();
        let other = self.machine_at(from, to).filter(|to| *to != from);
        let distance = other.map(|to| self.machines[from].distance.min(self.machines[to].distance));
        Duration::from_micros(base) + distance.unwrap_or_default() + link.unwrap_or_default().delay
    }

    /// Stops a process for good, and closes its sockets. None of its threads may be ready.
    pub(crate) fn kill(&mut self, process: ProcessId) {
        self.processes[process].status = Status::Killed;
        // Its other descriptors stay, because a thread of another process may still wake one of its tasks.
        for fd in self.sockets_of(process) {
            self.close(fd);
        }
    }

    pub(crate) fn sockets_of(&self, process: ProcessId) -> Vec<Fd> {
        let own = self.sockets.iter().filter(|(_, socket)| socket.process == process);
        own.map(|(fd, _)| *fd).filter(|fd| self.descriptors.contains_key(fd)).collect()
    }

    /// Kills a machine's processes. Its peers are told nothing.
    pub(crate) fn power_off(&mut self, machine: MachineId) {
        for process in 0..self.processes.len() {
            if self.processes[process].machine == machine {
                self.kill(process);
            }
        }
        self.sockets.retain(|_, socket| socket.machine != machine);
        self.machines[machine].is_on = false;
    }
}
