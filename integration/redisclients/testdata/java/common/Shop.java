package recovery;

import jakarta.servlet.http.HttpSession;
import java.util.UUID;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.cache.annotation.CacheEvict;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.session.data.redis.RedisSessionRepository;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.RestController;

/** A web application with sessions and a cache. Only properties connect it to Redis. */
@EnableAutoConfiguration
@EnableCaching
@RestController
public class Shop {
    /** The parameter fails the start if Spring keeps its sessions in memory. */
    Shop(RedisSessionRepository sessions) {
    }

    /** Reports whether the session has the previous visit. Each has its own attribute, so a late write hides no newer one. */
    @GetMapping("/visits/{number}")
    public String visit(@PathVariable("number") int number, HttpSession session) {
        session.setAttribute("visit" + number, true);
        session.removeAttribute("visit" + (number - 2));
        return String.valueOf(session.getAttribute("visit" + (number - 1)) != null);
    }

    @Cacheable("offers")
    public String offer(int article) {
        return UUID.randomUUID().toString();
    }

    @CacheEvict(cacheNames = "offers", allEntries = true)
    public void withdrawOffers() {
    }
}
