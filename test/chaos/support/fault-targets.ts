import { type EtcdMember, type RedisServer, type TcpProxy } from '@etcd-kloset/testing';
import { type ChaosService } from './chaos-service.ts';
import { type Fault } from './fault-plan.ts';
import { type Loss, type PowerLoss } from './power-loss.ts';

/** A fault target. `startAgain` undoes `kill`, and `resume` undoes `pause`. */
export interface Victim {
  /** Kills the process. Returns the time range in which acknowledged writes may be lost, if any. */
  kill(fault: Pick<Fault, 'loses'>): Promise<Loss | undefined>;
  startAgain(): Promise<void>;
  pause(): void;
  resume(): void;
  /** The proxies of all connections to or from the target. */
  readonly proxies: readonly TcpProxy[];
}

export function serviceVictim(service: ChaosService): Victim {
  return {
    async kill() {
      await service.kill();
      return undefined;
    },
    startAgain() {
      service.start();
      return Promise.resolve();
    },
    pause: () => service.pause(),
    resume: () => service.resume(),
    proxies: [service.proxy],
  };
}

export function redisVictim(server: RedisServer, powerLoss: PowerLoss, proxies: readonly TcpProxy[]): Victim {
  return {
    async kill({ loses }) {
      if (loses) return powerLoss.simulate();
      await server.kill();
      return undefined;
    },
    startAgain: () => server.restart(),
    pause: () => server.pause(),
    resume: () => server.resume(),
    proxies,
  };
}

export function etcdVictim(member: EtcdMember, proxy: TcpProxy): Victim {
  return {
    async kill() {
      await member.kill();
      return undefined;
    },
    // Do not wait until the member is healthy, because other members may still be down.
    startAgain: () => member.start({ until: 'launched' }),
    pause: () => member.pause(),
    resume: () => member.resume(),
    proxies: [proxy],
  };
}

/** Starts a fault and returns a function that ends it. */
export async function startFault(
  victim: Victim,
  fault: Fault,
  onLoss: (loss: Loss) => void,
): Promise<() => Promise<void>> {
  switch (fault.how) {
    case 'kill': {
      const loss = await victim.kill(fault);
      if (loss !== undefined) onLoss(loss);
      return () => victim.startAgain();
    }
    case 'pause':
      victim.pause();
      return () => {
        victim.resume();
        return Promise.resolve();
      };
    case 'drop':
    case 'blackhole': {
      for (const proxy of victim.proxies) proxy.interruptNetwork(fault.how);
      return async () => {
        for (const proxy of victim.proxies) await proxy.endNetworkInterruption();
      };
    }
  }
}
